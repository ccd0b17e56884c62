import type { VNode } from 'preact';
import type { ExplainedRejection, Explanation } from '../../lib/client/index.ts';
import { counted, inLocalTime } from '../format.ts';
import { Ago, CommandLine } from './basics.tsx';

/** The answer of `berth why`. */
export function Why({ why: { well, says, next, lastFailure } }: { readonly why: Explanation }): VNode {
  return (
    <div class={`notice ${well ? 'plain' : 'warn'}`}>
      {says.map((sentence) => (
        <p key={sentence}>{inLocalTime(sentence)}</p>
      ))}
      {lastFailure && (
        <>
          <p class="soft">
            The last log lines of {lastFailure.slot}, which failed on node {lastFailure.nodeId}{' '}
            <Ago at={lastFailure.at} />:
          </p>
          <pre class="output">{lastFailure.lastLines}</pre>
        </>
      )}
      {next.map((command) => (
        <CommandLine key={command} text={command} />
      ))}
    </div>
  );
}

/** A worker mostly tries the same again, so rejections for one cause share a line. */
export function Rejections({ why: { rejections } }: { readonly why: Explanation }): VNode {
  if (rejections.length === 0) return <p class="empty">No rejections are recorded.</p>;
  const causeOf = ({ causeKey, message }: ExplainedRejection): string => causeKey ?? message;
  return (
    <ul class="lines">
      {[...new Set(rejections.map(causeOf))].map((cause) => {
        const same = rejections.filter((one) => causeOf(one) === cause);
        const { at, planId, message } = same[0] as ExplainedRejection;
        return (
          <li key={cause}>
            {message}
            <small class="soft">
              {counted(same.length, 'time')}, last <Ago at={at} /> in plan {planId}
            </small>
          </li>
        );
      })}
    </ul>
  );
}
