import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { TaskSummary } from '../../lib/client/index.ts';
import type { Answer } from '../answers.ts';
import { amount, clock, duration, exactAmount, nodeName, percent, resourceName, taskState } from '../format.ts';
import { presentPlace } from '../place.ts';
import { change, href } from '../route.ts';

export type Tone = 'good' | 'busy' | 'warn' | 'bad' | 'plain';

const TONES: Readonly<Record<Exclude<Tone, 'plain'>, readonly string[]>> = {
  good: ['running', 'complete', 'ready'],
  busy: ['new', 'pending', 'assigned', 'accepted', 'preparing', 'starting', 'updating', 'removing', 'draining'],
  warn: [
    'blocked',
    'unknown',
    'paused',
    'rolled-back',
    'rolling-back',
    'ineligible',
    'disconnected',
    'silent',
    'rejecting',
  ],
  bad: ['failing', 'failed', 'rejected', 'orphaned', 'down'],
};

export function toneOf(state: string): Tone {
  return (Object.keys(TONES) as (keyof typeof TONES)[]).find((tone) => TONES[tone].includes(state)) ?? 'plain';
}

/** A state in a word. Its colour only repeats the word. */
export function Badge({ state, tone = toneOf(state) }: { readonly state: string; readonly tone?: Tone }): VNode {
  return <span class={`badge ${tone}`}>{state}</span>;
}

export function TaskBadge({ task }: { readonly task: TaskSummary }): VNode {
  const state = taskState(task);
  return <Badge state={state} tone={state === task.state ? toneOf(state) : 'busy'} />;
}

/** How long ago something was. It counts on by itself. */
export function Ago({ at }: { readonly at: number }): VNode {
  const [, setText] = useState('');
  useEffect(() => {
    const timer = setInterval(() => setText(duration(Date.now() - at)), 1000);
    return () => clearInterval(timer);
  }, [at]);
  return (
    <time dateTime={new Date(at).toISOString()} title={clock(at)}>
      {duration(Date.now() - at)} ago
    </time>
  );
}

interface LoadedProps<T> {
  readonly answer: Answer<T>;
  readonly children: (value: T) => ComponentChildren;
}

/** Shows an answer, or why there is none. `StaleNotice` says if it is out of date. */
export function Loaded<T>({ answer, children }: LoadedProps<T>): VNode {
  const { value, trouble, isCutOff, missing, warnings } = answer;
  if (missing !== undefined) {
    return (
      <p class="notice plain" role="status">
        <strong>This {missing} no longer exists,</strong> or the address is wrong.
      </p>
    );
  }
  if (value === undefined) {
    if (trouble === undefined) return <p class="loading">Reading…</p>;
    if (isCutOff) return <p class="empty">This could not be read.</p>;
    return (
      <p class="notice bad" role="alert">
        <strong>Could not be read.</strong> {trouble}
      </p>
    );
  }
  return (
    <>
      {warnings?.map((warning) => (
        <p key={warning} class="notice warn">
          <strong>Warning:</strong> {warning}
        </p>
      ))}
      {children(value)}
    </>
  );
}

/** A command to copy. */
export function CommandLine({ text }: { readonly text: string }): VNode {
  const [copied, setCopied] = useState<string>();
  const copy = (): void => void navigator.clipboard.writeText(text).then(() => setCopied(text));
  return (
    <span class="command">
      <code>{text}</code>
      <button type="button" class="small" onClick={copy} aria-label={`${copied === text ? 'Copied' : 'Copy'} ${text}`}>
        {copied === text ? 'Copied' : 'Copy'}
      </button>
    </span>
  );
}

interface MeterProps {
  readonly resource: string;
  readonly reserved: number;
  readonly capacity: number;
  readonly isExact?: boolean;
}

/** What is reserved of a resource. */
export function Meter({ resource, reserved, capacity, isExact }: MeterProps): VNode {
  const share = capacity > 0 ? reserved / capacity : 0;
  return (
    <div class="meter">
      <span>
        {resourceName(resource)} <b>{percent(share)} %</b>
      </span>
      <span class="soft">{(isExact ? exactAmount : amount)(resource, reserved, capacity)}</span>
      <span class="bar">
        <i style={{ width: `${Math.min(100, 100 * share)}%` }} />
      </span>
    </div>
  );
}

interface ChoiceProps {
  readonly label: string;
  /** The parameter of the address that it sets. */
  readonly name: string;
  readonly value: string;
  readonly options: readonly (readonly [value: string, text: string])[];
  /** Parameters that a new choice makes void. */
  readonly clears?: readonly string[];
}

/** A value of the address that is none of the options becomes one, so that the list shows what the view goes by. */
export function Choice({ label, name, value, options, clears = [] }: ChoiceProps): VNode {
  const cleared = Object.fromEntries(clears.map((key) => [key, '']));
  const offered = options.some(([key]) => key === value) ? options : [...options, [value, value] as const];
  return (
    <label>
      {label}
      <select value={value} onChange={({ currentTarget }) => change({ ...cleared, [name]: currentTarget.value })}>
        {offered.map(([key, text]) => (
          <option key={key} value={key}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

export function Filter({ value = '', hint }: { readonly value: string | undefined; readonly hint: string }): VNode {
  return (
    <label>
      Filter
      <input
        type="search"
        value={value}
        placeholder={hint}
        onInput={({ currentTarget }) => change({ q: currentTarget.value })}
      />
    </label>
  );
}

export function NodeLink({ pool, node }: { readonly pool: string; readonly node: string }): VNode {
  return (
    <a class="name" href={href('nodes', { pool, node })} title={node}>
      {nodeName(node)}
    </a>
  );
}

export function TaskLink({ task: { pool, serviceId, slot, taskId }, text = taskId }: TaskLinkProps): VNode {
  return <a href={href('task', { pool, service: serviceId, slot, task: taskId })}>{text}</a>;
}

interface TaskLinkProps {
  readonly task: TaskSummary;
  readonly text?: string;
}

interface DisclosureProps {
  /** Tells it from the others of its page. */
  readonly name: string;
  readonly summary: string;
  readonly children: ComponentChildren;
}

/** A part that the reader opens. It is open again when the reader comes back to the page. */
export function Disclosure({ name, summary, children }: DisclosureProps): VNode {
  const { opened } = presentPlace();
  return (
    <details
      open={opened.has(name)}
      onToggle={({ currentTarget }) => opened[currentTarget.open ? 'add' : 'delete'](name)}
    >
      <summary>{summary}</summary>
      {children}
    </details>
  );
}

/** Says that the address narrows a view to one subject. `all` is the address without it. */
export function Only({ what, all }: { readonly what: string; readonly all: string }): VNode {
  return (
    <p class="notice plain">
      Only {what}. <a href={all}>Show all</a>
    </p>
  );
}

/** Names with their values. One without a value is left out. */
export function Facts({ facts }: { readonly facts: readonly (readonly [string, string | undefined])[] }): VNode {
  return (
    <dl class="facts card">
      {facts.flatMap(([name, text]) =>
        text === undefined ? [] : [<dt key={name}>{name}</dt>, <dd key={`${name} is`}>{text}</dd>],
      )}
    </dl>
  );
}
