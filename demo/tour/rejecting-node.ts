import { TRACKER_DEFAULTS } from '../../lib/settings/settings.ts';
import { counted } from '../numbers.ts';
import { DEMO_TRACKER, loopGuard } from '../run/bad-nodes.ts';
import { badNode, nodeSpecsOf } from '../workload/bad-nodes.ts';
import { auditedReplay } from './audited-replay.ts';
import { type Chapter, type PlayedChapter, type PoolStage, unmetClaims } from './chapter.ts';

const POOL = 'rejections';
const BAD = badNode('bad-node', 'spare-node', 0, 60);

export const REJECTING_NODE: Chapter = {
  title: 'The plan applier takes a node out of use when plans for it keep being rejected',
  setting: [
    `${BAD.node.name} looks empty, so the workers keep choosing it, but it has a fault and no task fits.`,
    `Here the limit is ${DEMO_TRACKER.threshold} rejections. The default is ${TRACKER_DEFAULTS.threshold}.`,
  ],
  play,
};

async function play(stage: PoolStage): Promise<PlayedChapter> {
  const { berth } = stage;
  const { node, good, tasks } = BAD;
  await berth.registerPool({ pool: POOL, settings: { tracker: DEMO_TRACKER } });
  const nodes = nodeSpecsOf([node, good], [BAD], POOL);
  const { plans, violations } = await auditedReplay(stage, nodes, { pool: POOL, tasks, onResult: loopGuard([BAD]) });
  const rejected = plans.filter(({ result }) => result.rejectedNodes.some(({ nodeId }) => nodeId === node.name)).length;
  const { eligibility } = (await berth.node(POOL, node.name)).account;
  let moved = 0;
  for await (const { nodeId } of berth.tasks(POOL)) if (nodeId === good.name) moved += 1;
  return {
    lines: [
      `After ${counted(rejected, 'rejected plan')}, ${node.name} is ${eligibility} for new tasks.`,
      `${moved} of the ${counted(tasks.length, 'task')} meant for it ran on ${good.name} instead.`,
    ],
    problems: [
      ...unmetClaims({
        'the node becomes ineligible at the limit': eligibility === 'ineligible' && rejected >= DEMO_TRACKER.threshold,
        'its tasks run on the other node': moved === tasks.length,
      }),
      ...violations,
    ],
  };
}
