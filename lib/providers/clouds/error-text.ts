import { oneLine } from '../../schema.ts';
import { PROVIDER_CALLS } from '../../settings/settings.ts';

/** Reads and shortens the errors of Google and Azure. */

/** The clouds' words for a quota, a subnet or a zone that is too small for an order. */
const LACK_OF_ROOM = /quota|exhausted|allocation|insufficient|capacity|IsFull|LimitReached|OutOfIp|SkuNotAvailable/i;
const AZURE_RIGHT = /\bMicrosoft\.\w+(?:\/\w+)+\/(?:action|read|write|delete)\b/g;

/** True if a smaller order might succeed. */
export function isLackOfRoom(error: string): boolean {
  return LACK_OF_ROOM.test(error);
}

/** An error as one line. A long one loses its middle, since the clouds often give the cause last. */
export function errorLine(error: string): string {
  const length = PROVIDER_CALLS.messageLength;
  const short = error.length <= length ? error : `${error.slice(0, length / 2 - 3)} … ${error.slice(-length / 2)}`;
  return oneLine(short, length);
}

/** An error with its code. Azure names a missing right between long ids, so that is put in front. */
export function errorWithCode(code: string | null | undefined, message: string): string {
  const named = code?.endsWith('AuthorizationFailed') ? (message.match(AZURE_RIGHT) ?? []) : [];
  // This error first names the right that the caller has.
  const missing = code?.startsWith('Linked') && named.length > 1 ? named.slice(1) : named;
  const advice = missing.length === 0 ? '' : `grant ${[...new Set(missing)].join(', ')} (docs/gke-and-aks.md). `;
  return `${code}: ${advice}${message}`;
}
