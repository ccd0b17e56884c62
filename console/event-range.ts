/** The range of time that an address asks for. What is no sensible time counts as left out. */

const LAST_TIME = Date.UTC(10_000, 0);
const HOURS = { byDefault: 24, most: 24 * 3_660 };

export function timeIn(text: string | undefined): number | undefined {
  const at = Date.parse(text ?? '');
  return at > 0 && at < LAST_TIME ? at : undefined;
}

/** The value of a field for a local time, as an instant for the address. A year that is still being typed stays as it is. */
export function instantOf(local: string): string {
  const at = timeIn(local);
  return at === undefined ? local : new Date(at).toISOString().replace(':00.000', '');
}

/** The reverse of `instantOf`, in the browser's time zone. */
export function localOf(instant: string): string {
  const at = timeIn(instant);
  if (at === undefined) return instant;
  return new Date(at - new Date(at).getTimezoneOffset() * 60_000).toISOString().slice(0, 'YYYY-MM-DDThh:mm'.length);
}

export function hoursIn(text: string | undefined): number {
  const hours = Number(text);
  return Number.isInteger(hours) && hours > 0 && hours <= HOURS.most ? hours : HOURS.byDefault;
}
