import type { StatusProblem } from '../answers.ts';

/** Decides how bad each problem is, and which problems only follow from another. */

/** Work does not run, or nothing can be placed. The others can wait for the morning. */
const CRITICAL: ReadonlySet<string> = new Set([
  ...['upgrade-unfinished', 'plan-stuck', 'pool-unschedulable', 'scaler-stopped', 'scheduler-stalled', 'alarm'],
  ...['function-failing', 'function-throttled', 'function-idle', 'mapping-off', 'schedule-dropped'],
  ...['queue-late', 'queue-full', 'stream-late'],
  ...['service-failing', 'service-unknown', 'service-blocked', 'services-troubled', 'placement-rejected'],
]);

const SILENT = ['node-disconnected', 'node-silent', 'node-unresponsive'];

/** The codes that explain a problem of the same pool, by the code of that problem. */
const CAUSES: Readonly<Record<string, readonly string[]>> = {
  'pool-unschedulable': ['node-down', 'node-disconnected', 'node-ineligible'],
  'service-blocked': ['pool-unschedulable'],
  'service-unknown': SILENT,
  'tasks-not-started': SILENT,
  'tasks-not-stopped': SILENT,
};

function isCauseOf({ code, subject }: StatusProblem, effect: StatusProblem): boolean {
  const other = effect.subject;
  if (!CAUSES[effect.code]?.includes(code) || !('pool' in subject && 'pool' in other)) return false;
  return (
    subject.pool === other.pool && (subject.kind !== 'node' || other.kind !== 'node' || subject.nodeId === other.nodeId)
  );
}

/** A cause is as bad as the worst of its effects. A problem that is already critical stays so. */
export function withCauses(problems: readonly StatusProblem[]): StatusProblem[] {
  const rootOf = (problem: StatusProblem): StatusProblem => {
    const cause = problems.find((other) => isCauseOf(other, problem));
    return cause ? rootOf(cause) : problem;
  };
  const roots = problems.map(rootOf);
  const critical = new Set(
    problems.flatMap(({ code, severity }, at) =>
      severity === 'critical' || CRITICAL.has(code) ? [problems[at], roots[at]] : [],
    ),
  );
  return problems.map((problem, at) => ({
    ...problem,
    severity: critical.has(problem) ? 'critical' : 'warning',
    ...(roots[at] !== problem && { causedBy: problems.indexOf(roots[at] as StatusProblem) }),
  }));
}
