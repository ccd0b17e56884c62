import type { StatusProblem } from '../answers.ts';

/** Names what a suggested command needs beyond the permissions of `grantOperator`. */

const AWS_COMMAND = /\baws (autoscaling|cloudwatch|ec2|eks|iam|lambda|logs|scheduler|sqs) ([a-z-]+)/g;
const GRANTED: readonly string[] = ['autoscaling:DescribeAutoScalingGroups', 'cloudwatch:DescribeAlarms'];

function actionOf([, service, command = '']: RegExpMatchArray): string {
  const operation = command === 'tail' ? 'filter-log-events' : command;
  return `${service}:${operation.replace(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase())}`;
}

export function withMissingPermissions(problem: StatusProblem): StatusProblem {
  const { subject, message, next } = problem;
  // Other messages may quote the output of a task.
  const text = subject.kind === 'group' || subject.kind === 'deployment' ? `${message}\n${next}` : next;
  const missing = new Set([...text.matchAll(AWS_COMMAND)].map(actionOf).filter((action) => !GRANTED.includes(action)));
  if (missing.delete('logs:FilterLogEvents')) missing.add("logs:FilterLogEvents on the function's log group");
  if (next === 'berth migrate') missing.add('the permissions of docs/policies/migrate.json');
  if (next.includes('kubectl apply')) missing.add('administrator access to the cluster');
  if (missing.size === 0) return problem;
  return { ...problem, message: `${message} Besides the operator's policy, you need ${[...missing].join(' and ')}.` };
}
