import type { Unread } from '../client/index.ts';

/** What a page says in the place of errors that concern the whole connection, and not the part that was being read. */

const EXPIRED =
  'Your AWS credentials have expired. Renew them, for example with aws sso login. ' +
  'If they are in environment variables, restart berth console with the new ones.';
const WRONG_CLOCK = "AWS rejects the time of the requests. Correct this machine's clock.";
const NO_RESPONSE =
  'There was no response. Check your network, or whether berth up is running. ' +
  'If berth up was started again on other ports, load the new berth.env and restart berth console.';

/** The patterns are of texts, because only the text is kept of the error of an unread part. */
type Rules = readonly (readonly [pattern: RegExp, words: string])[];

const REFUSALS: Rules = [
  [/ExpiredToken|token (included in the request )?(is|has) expired|session .*has expired/i, EXPIRED],
  [/RequestExpired|Signature (expired|not yet current)/, WRONG_CLOCK],
];
const SILENCES: Rules = [
  [/\bE(CONNREFUSED|CONNRESET|PIPE|TIMEDOUT|NOTFOUND|AI_AGAIN|HOSTUNREACH|NETUNREACH)\b/, NO_RESPONSE],
  [/\bTimeoutError|socket hang up|did not respond: |the response of .* did not finish/, NO_RESPONSE],
];

function wordsOf(rules: Rules, error: unknown): string | undefined {
  return rules.find(([pattern]) => pattern.test(String(error)))?.[1];
}

/** Why AWS accepts no request at all, if `error` shows that. */
export function refusalOf(error: unknown): string | undefined {
  return wordsOf(REFUSALS, error);
}

/** The cause of `error` with advice, if it is a refusal or the lack of a response. */
export function plainWordsOf(error: unknown): string | undefined {
  return refusalOf(error) ?? wordsOf(SILENCES, error);
}

/** True if `text` tells of a request without a response, either in plain words or in those of its error. */
export function tellsOfSilence(text: string): boolean {
  return text.includes(NO_RESPONSE) || wordsOf(SILENCES, text) !== undefined;
}

export function withPlainReasons<T extends { readonly unread: readonly Unread[] }>(answer: T): T {
  return {
    ...answer,
    unread: answer.unread.map((part) => ({ ...part, reason: plainWordsOf(part.reason) ?? part.reason })),
  };
}
