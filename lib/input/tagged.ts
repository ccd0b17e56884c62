/** A value of a Compose file with the tag `!reset` or `!override`, which says how it is merged into earlier files. */
export class Tagged {
  readonly tag: '!reset' | '!override';
  readonly value: unknown;

  constructor(tag: Tagged['tag'], value: unknown) {
    this.tag = tag;
    this.value = value;
  }
}

export function untagged(value: unknown): unknown {
  if (!(value instanceof Tagged)) return value;
  return value.tag === '!reset' ? undefined : value.value;
}
