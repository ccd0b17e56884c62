import { Stack } from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';

/** The stack that `cdk deploy` and `cdk destroy` select for a construct. A nested stack goes with its parent. */
export function deployedStackOf(construct: IConstruct): Stack {
  const stack = Stack.of(construct);
  return stack.nestedStackParent ? deployedStackOf(stack.nestedStackParent) : stack;
}
