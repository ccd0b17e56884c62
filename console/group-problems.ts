import type { GroupSummary, StatusProblem } from '../lib/client/index.ts';

/** What is wrong with a node group, which its state may not show. */
export function problemsOfGroup(
  { cluster, group, troubledDatabases = [] }: Pick<GroupSummary, 'cluster' | 'group' | 'troubledDatabases'>,
  problems: readonly Pick<StatusProblem, 'subject' | 'message'>[],
): string[] {
  // A problem without a group concerns the whole cluster.
  const messages = problems.flatMap(({ subject, message }) =>
    subject.kind === 'group' && subject.cluster === cluster && (subject.group ?? group) === group ? message : [],
  );
  // The problem of a database names only one of the groups that use it.
  return [...messages, ...troubledDatabases.filter((text) => !messages.some((message) => message.includes(text)))];
}
