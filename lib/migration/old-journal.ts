/** A receive in the file of a local engine's queues, in format 1. It had no receipt handle and no time-out. */
interface OldReceive {
  readonly kind: 'received';
  readonly messageIds: readonly string[];
  readonly at: number;
}

/** True for a line with a receive of format 1. Quotes in a message's body are escaped, so no body matches. */
export function isOldJournalLine(line: string): boolean {
  return line.includes('"change":{"kind":"received","messageIds":');
}

/** `line` in the present format. Its receives still count, and their messages are visible, as they were after a restart. */
export function newJournalLine(line: string): string {
  if (!isOldJournalLine(line)) return line;
  try {
    const entries: { readonly change: OldReceive | { readonly kind: 'other' } }[] = JSON.parse(line);
    return JSON.stringify(
      entries.map((entry) =>
        entry.change.kind === 'received' ? { ...entry, change: newReceive(entry.change) } : entry,
      ),
    );
  } catch {
    // The reader of the file skips a last line that was cut off, and names any other.
    return line;
  }
}

function newReceive({ kind, messageIds, at }: OldReceive): object {
  const deliveries = messageIds.map((messageId) => ({
    messageId,
    receiptHandle: messageId,
    receivedAt: at,
    until: at,
  }));
  return { kind, deliveries };
}
