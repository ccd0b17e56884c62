/**
 * Writes and parses the message "X is held by task Y". Results and events store only a code and this text. The parsers
 * are used only to add detail to explanations.
 */

const HELD_BY = ' is held by ';
const TASK = 'task ';

/** `port 80 is held by task t1`. */
export function heldText(claim: string, task: string): string {
  return `${claim}${HELD_BY}${TASK}${task}`;
}

/** The claim that a message of `heldText` begins with; undefined for any other message. */
export function heldClaimIn(message: string): string | undefined {
  const at = message.indexOf(HELD_BY);
  return at === -1 ? undefined : message.slice(0, at);
}

/** Splits a sentence that ends with " is held by task ID" into the text before that phrase and the task id. */
export function holderAtEndOf(sentence: string): { readonly before: string; readonly task: string } | undefined {
  const at = sentence.lastIndexOf(`${HELD_BY}${TASK}`);
  const task = at === -1 ? undefined : /^(\S+?)\.?$/.exec(sentence.slice(at + HELD_BY.length + TASK.length))?.[1];
  return task === undefined ? undefined : { before: sentence.slice(0, at), task };
}
