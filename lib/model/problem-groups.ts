/** A problem that `berth status` shows, with the problems that it causes. */
export interface ProblemGroup<P> {
  readonly problem: P;
  readonly effects: readonly P[];
}

/** Groups problems under their root causes, with the critical ones first. */
export function problemGroupsOf<P extends { readonly severity?: string; readonly causedBy?: number }>(
  problems: readonly P[],
): ProblemGroup<P>[] {
  return problems
    .flatMap((problem, at) =>
      problem.causedBy === undefined ? { problem, effects: problems.filter(({ causedBy }) => causedBy === at) } : [],
    )
    .sort((a, b) => Number(b.problem.severity === 'critical') - Number(a.problem.severity === 'critical'));
}
