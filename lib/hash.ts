import { hash } from 'node:crypto';

/** SHA-256 of `text`, encoded as UTF-8. */
export function sha256(text: string): Buffer {
  return hash('sha256', text, 'buffer');
}

/** The first four bytes of the SHA-256 of `text` as a number, big-endian. A text is cheaper to allocate than a buffer. */
export function sha256Start(text: string): number {
  return Number.parseInt(hash('sha256', text).slice(0, 8), 16);
}

/** `value` as JSON with the names of every object sorted, so that equal values give equal texts. */
export function canonicalJson(value: unknown): string {
  return JSON.stringify(value, (_name, inner: unknown) =>
    typeof inner === 'object' && inner !== null && !Array.isArray(inner)
      ? Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)))
      : inner,
  );
}
