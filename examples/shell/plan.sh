#!/bin/sh
# Sends a plan with the AWS CLI, waits for its result, and prints its status and the reasons for a rejection.
# The plan places one task of the service "shell". The exit status is 0 if it was applied.
set -eu
pool=${1:?usage: plan.sh POOL NODE}
node=${2:?usage: plan.sh POOL NODE}
: "${BERTH_QUEUE_PLANS:?run berth up --write-env berth.env, and here: . ./berth.env; on AWS, set what berth env --prefix PREFIX prints}"
id=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')

# Old versions of the CLI do not read the variables AWS_ENDPOINT_URL_* by themselves.
aws sqs send-message --region "$AWS_REGION" ${AWS_ENDPOINT_URL_SQS:+--endpoint-url "$AWS_ENDPOINT_URL_SQS"} \
  --queue-url "$BERTH_QUEUE_PLANS" --message-group-id "$pool" --message-deduplication-id "$id" --message-body '{
    "planId": "'"$id"'", "pool": "'"$pool"'", "validForSeconds": 60,
    "placements": [{
      "taskId": "'"$id"'", "serviceId": "shell", "slot": 1, "nodeId": "'"$node"'",
      "resources": { "cpu": 100 }, "payload": "echo hello", "desiredState": "complete"
    }]
  }' >/dev/null

for _ in $(seq 60); do
  result=$(aws dynamodb get-item --region "$AWS_REGION" ${AWS_ENDPOINT_URL_DYNAMODB:+--endpoint-url "$AWS_ENDPOINT_URL_DYNAMODB"} \
    --table-name "$BERTH_TABLE_PLANS" --key '{"planId": {"S": "'"$id"'"}}' --consistent-read --output text \
    --query 'Item.result.M.[status.S, rejectedNodes.L[].M.message.S, problems.L[].M.message.S][]')
  case $result in
    '' | None) sleep 1 ;; # No result means "not yet", never "no".
    applied) echo "$result" && exit 0 ;;
    *) echo "$result" && exit 1 ;;
  esac
done
echo "plan $id has no result yet; check again with: berth plan show $id" >&2
exit 1
