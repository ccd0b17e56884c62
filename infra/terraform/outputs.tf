output "prefix" {
  description = "What berth commands take as --prefix."
  value       = var.prefix
}

output "environment" {
  description = "The variables with which berth commands find this deployment and its cluster."
  value = {
    AWS_REGION     = local.region
    BERTH_PREFIX   = var.prefix
    BERTH_CLUSTERS = aws_cloudformation_stack.this.outputs["Clusters"]
  }
}

output "role_arn" {
  description = "The role of the node scaler."
  value       = local.role_arn
}

output "security_group_id" {
  description = "The security group of the node scaler, or null without subnet_ids."
  value       = one(aws_security_group.this[*].id)
}

output "alarm_topic_arn" {
  description = "The topic that the alarms notify, or null without alarm_email and alarm_topic_arn."
  value       = lookup(aws_cloudformation_stack.this.outputs, "AlarmTopicArn", null)
}
