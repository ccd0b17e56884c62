import type { VNode } from 'preact';
import type { Explanation } from '../../lib/client/index.ts';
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
  const newest = rejections.filter(({ message }, at) => rejections.findIndex((one) => one.message === message) === at);
  return (
    <ul class="lines">
      {newest.map(({ at, planId, message }) => (
        <li key={message}>
          {message}
          <small class="soft">
            {counted(rejections.filter((one) => one.message === message).length, 'time')}, last <Ago at={at} /> in plan{' '}
            {planId}
          </small>
        </li>
      ))}
    </ul>
  );
}
