import { type Reached, reach, scalerRecords } from '../../client/answers/groups/clusters.ts';
import { groupNoteText, UPGRADE_ADVICE } from '../../client/answers/groups/group-notes.ts';
import { type PoolView, poolView } from '../../client/answers/groups/group-view.ts';
import type { ClusterRecords } from '../../client/answers/groups/over-clusters.ts';
import { type ClusterSettings, clusterIdOf } from '../../node-scaler/clusters/cluster-settings.ts';
import { systemClock } from '../../time.ts';
import type { CommandRun } from '../frame/context.ts';
import { dryTick } from '../scaler/check.ts';
import { agentFileFindings } from './agent-file.ts';
import { type Finding, findingsOf, IN_AWS, problem, reading, type Verdict, warning } from './finding.ts';
import { poolVerdicts } from './group-verdicts.ts';
import { tickVerdict } from './verdicts.ts';

/** Checks that the node scaler works on the agent groups, and each group. It only reads. */
export async function agentFindings(run: CommandRun, settings: ClusterSettings): Promise<Finding[]> {
  const subject = clusterIdOf(settings);
  const { read } = scalerRecords(run);
  const remembered = await reading(
    async () => read?.(subject) ?? Promise.reject(new Error('no node scaler is configured')),
  );
  const now = systemClock();
  const ticks = findingsOf({ check: 'ticks', subject }, remembered, IN_AWS, (value) => tickVerdict(value, now));
  const { ledgers = new Map(), memories, announcements = [] } = 'value' in remembered ? remembered.value : {};
  const groups = await reading(async () => {
    const reached = await reach(run, settings, { withGroups: true });
    return groupFindings(run, reached, { settings, ledgers, memories, announcements, now }).finally(reached.close);
  });
  if ('value' in groups && groups.value.length > 0) {
    return [...ticks, ...groups.value, ...(await agentFileFindings(run.connection, subject))];
  }
  const none = warning('there is no agent group', 'add a BerthAgents to your CDK app, and deploy');
  return [...ticks, ...findingsOf({ check: 'groups', subject }, groups, IN_AWS, () => none)];
}

async function groupFindings(run: CommandRun, reached: Reached, records: ClusterRecords): Promise<Finding[]> {
  const objects = (await reached.objects.list()) ?? [];
  const ticked = await dryTick(objects, reached, records, run.connection);
  return objects.flatMap(({ name, status }) => {
    const about = { check: 'groups', subject: `${clusterIdOf(records.settings)}/${name}` };
    const stored = poolView(name, status, undefined, records.now);
    const verdicts = agentVerdicts(stored, ticked.find(({ object }) => object === name) ?? stored);
    return [...verdicts, ...outdatedVerdicts(stored)].map((verdict) => ({ ...about, ...verdict }));
  });
}

/** `stored` is what the function saw with its own rights; `dry` is what a tick would find now, with the user's. */
function agentVerdicts(stored: PoolView, dry: PoolView): Verdict[] {
  const causeOf = ({ notes, state }: PoolView): string =>
    notes.flatMap((note) => (note.kind === 'condition' ? groupNoteText(note) : [])).join('; ') || state;
  if (stored.state === 'AccessDenied') {
    return [
      problem(
        causeOf(stored),
        'deploy again, which restores the permissions of the node scaler and the tags of the group',
      ),
    ];
  }
  if (dry.state !== 'ProviderUnreachable' || stored.state === dry.state) return poolVerdicts(stored, dry);
  // Only the user cannot reach Auto Scaling, which is so for every viewer. What the function saw still counts.
  return [...poolVerdicts(stored, stored), { outcome: 'unread', message: causeOf(dry), mend: IN_AWS }];
}

function outdatedVerdicts({ notes }: PoolView): Verdict[] {
  return notes.flatMap((note) =>
    note.kind === 'kept' && note.needsUpgrade ? warning(`node ${note.node} stays: ${note.reason}`, UPGRADE_ADVICE) : [],
  );
}
