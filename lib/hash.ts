import { hash } from 'node:crypto';

/** SHA-256 of `text`, encoded as UTF-8. */
export function sha256(text: string): Buffer {
  return hash('sha256', text, 'buffer');
}

/** The same in base64url. */
export function sha256Text(text: string): string {
  return hash('sha256', text, 'base64url');
}

/** The first four bytes of the SHA-256 of `text` as a number, big-endian. A text is cheaper to allocate than a buffer. */
export function sha256Start(text: string): number {
  return Number.parseInt(hash('sha256', text).slice(0, 8), 16);
}

/** `value` as JSON with the names of every object sorted, so that equal values give equal texts. */
export function canonicalJson(value: unknown): string {
  return JSON.stringify(sorted(value));
}

function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Date) return value;
  if (Array.isArray(value)) return value.map(sorted);
  // An assignment to `__proto__` would set the prototype of an ordinary object.
  const copy: Record<string, unknown> = Object.hasOwn(value, '__proto__') ? Object.create(null) : {};
  for (const name of Object.keys(value).sort()) copy[name] = sorted(value[name as keyof object]);
  return copy;
}
