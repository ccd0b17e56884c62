import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { DeleteMessageCommand, ReceiveMessageCommand } from '@aws-sdk/client-sqs';
import type { TestContext } from 'vitest';
import { logsOf } from '../../lib/agent/logs.ts';
import { processId } from '../../lib/agent/pids.ts';
import { type AgentOptions, runAgent } from '../../lib/agent/run-agent.ts';
import { readRecords } from '../../lib/agent/state.ts';
import { berthOver } from '../../lib/client/berth.ts';
import { openConnection } from '../../lib/client/connection.ts';
import { readTasks, type StoredTaskKey } from '../../lib/client/stored/node-tasks.ts';
import { hashOfTemplate, payloadText, type TemplateInput, templateSchema } from '../../lib/model/template.ts';
import type { EpochMs } from '../../lib/time.ts';
import { startBerthBed } from '../beds/berth.ts';
import { reportMessage } from '../beds/reporter.ts';

export type AgentBed = Awaited<ReturnType<typeof startAgentBed>>;

export const outputOf = async (stateDir: string, slot = 'web#1') => (await logsOf(stateDir, slot, 100)).at(-1)?.output;
export const nameOf = (stateDir: string, id: string) =>
  `${readRecords(stateDir).find(({ task }) => task.taskId === id)?.name}`;
export const runs = (pid: number) => processId(pid) !== undefined;

/** Berth without functions, on the real clock. Reports are applied as they come, unless a test holds those of its pool back. */
export async function startAgentBed() {
  const bed = await startBerthBed();
  const berth = berthOver(openConnection({ env: bed.env }));
  const held = new Map<string, ReturnType<typeof reportMessage>[]>();
  const ended = new AbortController();
  const QueueUrl = bed.queues.reports;
  const deliver = async (message: ReturnType<typeof reportMessage>) => {
    bed.now = Date.now() as EpochMs;
    await bed.deliver(message);
  };
  const pump = (async () => {
    while (!ended.signal.aborted) {
      const receive = new ReceiveMessageCommand({ QueueUrl, MessageSystemAttributeNames: ['All'] });
      const { Messages = [] } = await bed.sqs.send(receive);
      // The queues of the bed answer at once, also a receive that asks to wait.
      if (Messages.length === 0) await sleep(100);
      for (const { Body = '', Attributes, ReceiptHandle } of Messages) {
        const message = reportMessage(Body, Number(Attributes?.SentTimestamp));
        if (!held.get(JSON.parse(Body).pool)?.push(message)) await deliver(message);
        await bed.sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }));
      }
    }
  })();
  let count = 0;
  let applying: Promise<unknown> = Promise.resolve();

  /** A new pool, with a state directory for its node `n1`. What is started on it ends with the test. */
  async function newNode(defaults: Partial<AgentOptions>, { expect, onTestFinished }: TestContext) {
    // The global `expect` cannot tell to which of several concurrent tests a poll belongs.
    const until = <T>(read: () => T) => expect.poll(read, { interval: 100 });
    const pool = `p${count++}`;
    const dir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
    const [stateDir, pidFile] = [join(dir, 'state'), join(dir, 'pids')];
    writeFileSync(pidFile, '');
    await berth.registerPool({ pool, shards: 1 });
    const lines: string[] = [];
    const stops: (() => Promise<void>)[] = [];
    const placed = new Map<string, { taskId: string; serviceId: string; slot: number; nodeId: string }>();
    const start = (options: Partial<AgentOptions> = {}) => {
      const stopped = new AbortController();
      const log = (line: string) => void lines.push(line);
      const base = { berth, pool, node: 'n1', stateDir, signal: stopped.signal, log, allowProcesses: true };
      const done = runAgent({ ...base, ...defaults, ...options });
      const stop = async () => {
        stopped.abort();
        await done.catch(() => undefined);
      };
      stops.push(stop);
      return { done, stop };
    };
    const account = async () => (await berth.snapshot(pool)).nodes[0];
    const apply = async (plan: object) => {
      await until(account).toBeDefined();
      applying = applying.then(async () => {
        bed.now = Date.now() as EpochMs;
        await berth.push({ planId: `plan-${count++}`, pool, ...plan });
        await bed.applyWaiting();
      });
      await applying;
    };
    // Polls call it, so it sends one request.
    const task = async (taskId: string) => {
      const slotKey = `${pool}#web#${placed.get(taskId)?.slot}`;
      return (await readTasks(bed.connection, [{ slotKey, taskId } as StoredTaskKey]))[0];
    };
    const pids = () => readFileSync(pidFile, 'utf8').split('\n').filter(Boolean).map(Number);
    onTestFinished(async () => {
      for (const stop of stops.reverse()) await stop();
      // One more agent ends what the others have left.
      const last = start({ endTasks: true, onRegistered: () => void last.stop() });
      held.delete(pool);
      await last.done;
      rmSync(dir, { recursive: true, force: true });
    });
    return {
      ...{ pool, dir, stateDir, lines, start, account, apply, task, pids, until },
      /** A line of shell by which a task notes its pid. */
      notePid: `echo $$ >> ${pidFile}`,
      /** Runs `stop` when the test ends, before the node's tasks are ended. */
      atEnd: (stop: () => Promise<void>) => stops.push(stop),
      /** Places a task with a shell payload, or with a template as the scheduler does. */
      async place(taskId: string, what: string | TemplateInput, { delaySeconds = 0, ...rest }: Placing = {}) {
        const ref = placed.get(taskId) ?? {
          taskId,
          serviceId: 'web',
          slot: rest.slot ?? placed.size + 1,
          nodeId: 'n1',
        };
        placed.set(taskId, ref);
        let payload = what;
        if (typeof what !== 'string') {
          await berth.apply(pool, [{ serviceId: `of-${count++}`, template: what, replicas: 0 }]);
          const template = hashOfTemplate(templateSchema.parse(what));
          payload = payloadText({ template, sequence: 1, failures: 0, delaySeconds });
        }
        await apply({ placements: [{ ...ref, ...rest, payload }] });
      },
      stop: (taskId: string, desiredState = 'shutdown') => apply({ stops: [{ ...placed.get(taskId), desiredState }] }),
      reaches: (taskId: string, state: string, message: unknown = expect.any(String)) =>
        until(() => task(taskId)).toMatchObject({ state, message }),
      /** Holds the pool's reports back. Answers them, and the function that applies them. */
      holdReports() {
        const messages: ReturnType<typeof reportMessage>[] = [];
        held.set(pool, messages);
        const release = async () => {
          held.delete(pool);
          for (const message of messages) await deliver(message);
        };
        return { messages, release };
      },
    };
  }

  return {
    berth,
    env: bed.env,
    dynamo: bed.connection.dynamo,
    newNode,
    async stop() {
      ended.abort();
      await pump;
      berth.close();
      await bed.stop();
    },
  };
}

interface Placing {
  readonly resources?: Readonly<Record<string, number>>;
  readonly devices?: readonly string[];
  /** Default `web`, which is the only service that the other calls know. */
  readonly serviceId?: string;
  readonly delaySeconds?: number;
  readonly slot?: number;
  readonly desiredState?: string;
  readonly ports?: readonly object[];
}
