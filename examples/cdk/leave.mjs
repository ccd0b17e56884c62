// Drains the node of a machine that Auto Scaling wants to end, and removes the node once the machine has ended. Removing
// it earlier would not last, since its agent would register it again.
import { setTimeout as sleep } from 'node:timers/promises';
import { AutoScalingClient, CompleteLifecycleActionCommand } from '@aws-sdk/client-auto-scaling';
import { connect, NodeNotFoundError, PoolNotFoundError } from 'berth';

const POLL_MS = 5_000;
/** Tasks that have not left when the function has this much time left are ended with the machine, and then replaced. */
const RESERVE_MS = 60_000;

export async function handler({ 'detail-type': type, detail }, context) {
  const { AutoScalingGroupName, LifecycleHookName, EC2InstanceId: node } = detail;
  const berth = connect();
  const pool = process.env.POOL;
  try {
    if (type === 'EC2 Instance Terminate Successful') {
      await ifRegistered(berth.removeNode(pool, node, { force: true }));
      return;
    }
    await ifRegistered(drain(berth, pool, node, context));
    const action = { AutoScalingGroupName, LifecycleHookName, InstanceId: node, LifecycleActionResult: 'CONTINUE' };
    await new AutoScalingClient().send(new CompleteLifecycleActionCommand(action));
  } finally {
    berth.close();
  }
}

async function drain(berth, pool, node, context) {
  await berth.setDrain(pool, node, true);
  while (context.getRemainingTimeInMillis() > RESERVE_MS) {
    if ((await berth.tasksByNode(pool, node)).tasks.length === 0) return;
    await sleep(POLL_MS);
  }
  console.warn(`node ${node} still has tasks; berth service status says why they could not move`);
}

/** An event may come twice, and a machine may end before its agent has registered. */
async function ifRegistered(call) {
  try {
    await call;
  } catch (error) {
    if (!(error instanceof NodeNotFoundError || error instanceof PoolNotFoundError)) throw error;
  }
}
