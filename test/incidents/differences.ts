/** Names the times at which a scene differs from its twin, each with its largest difference. */
export function differences(
  differenceAt: (minute: number) => number,
  times: Record<string, readonly number[]>,
): string[] {
  return Object.entries(times).flatMap(([when, minutes]) => {
    const most = Math.max(...minutes.map(differenceAt));
    return most > 0 ? [`${most} ${when}`] : [];
  });
}
