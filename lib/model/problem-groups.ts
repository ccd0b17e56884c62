/** A problem of the status, with those that only follow from it. */
export interface ProblemGroup<P> {
  readonly problem: P;
  readonly effects: readonly P[];
}

/** Each cause once, the critical ones first. */
export function problemGroupsOf<P extends { readonly severity?: string; readonly causedBy?: number }>(
  problems: readonly P[],
): ProblemGroup<P>[] {
  return problems
    .flatMap((problem, at) =>
      problem.causedBy === undefined ? { problem, effects: problems.filter(({ causedBy }) => causedBy === at) } : [],
    )
    .sort((a, b) => Number(b.problem.severity === 'critical') - Number(a.problem.severity === 'critical'));
}
