import type { MappingName } from '../../lib/client/doctor/mappings.ts';
import type { PoolSpecInput } from '../../lib/client/index.ts';
import { unmarshall } from '../../lib/store/dynamo.ts';
import { taskFromItem } from '../../lib/store/records.ts';
import type { EpochMs, Sleep } from '../../lib/time.ts';
import { plainScript, type Script, ScriptedAgents } from '../doubles/scripted-agents.ts';
import { berthCommandWith } from '../support/command.ts';
import { startBerthBed } from './berth.ts';
import { openJobSources } from './job-sources.ts';
import { jobsOf } from './jobs.ts';

export type RunningBerth = Awaited<ReturnType<typeof startRunningBerth>>;

/** Milliseconds that pass in a round, in which each job gets one batch. So a pause ends even in a crash loop. */
const ROUND_MS = 50;
/** Milliseconds by which a pause may be longer than the client has asked for. */
const MOST_OVERSLEPT_MS = 5_000;
/** Rounds after which `settle` gives up. */
const MOST_ROUNDS = 200;

export interface CommandOptions {
  readonly input?: string;
  /** Called after each pause of the command, for what a user does while it waits. */
  readonly meanwhile?: () => unknown;
}

/**
 * The command, the client, the store, the jobs and scripted agents in one process. Nothing happens by itself: time passes and
 * the jobs work while a call of the client waits, and in `pass` and `settle`.
 */
export async function startRunningBerth(prefix?: string) {
  const bed = await startBerthBed(prefix, (ms, signal) => sleep(ms, signal));
  const { clock } = bed.connection;
  const sources = await openJobSources(bed);
  /** The mappings that deliver nothing. What they miss waits for them. */
  const disabled = new Set<MappingName>();
  const deliver = async (name: MappingName): Promise<boolean> => !disabled.has(name) && jobs[name]();
  const advance = (ms: number): void => {
    bed.now = (bed.now + Math.ceil(ms)) as EpochMs;
  };
  const jobs = jobsOf(bed, sources, async (ms) => {
    advance(ms);
    await deliver('plans');
  });
  const agents: ScriptedAgents[] = [];
  const showTasks = sources.stream('tasks', [{ eventName: ['INSERT', 'MODIFY'] }], async (records) => {
    const tasks = records.map(({ dynamodb }) => taskFromItem(unmarshall(dynamodb.NewImage as never)));
    for (const task of tasks) for (const ofPool of agents) ofPool.see(task);
  });

  /** False if nobody had anything to do. The streams need no reading unless somebody may have written since the last round. */
  async function round(mayHaveWritten: boolean): Promise<boolean> {
    const worked = [mayHaveWritten && (await sources.readStreams())];
    await showTasks();
    for (const ofPool of agents) worked.push(await ofPool.report());
    for (const name of Object.keys(jobs)) worked.push(await deliver(name as MappingName));
    advance(ROUND_MS);
    return worked.includes(true);
  }

  let turn: Promise<unknown> = Promise.resolve();
  /** Plays rounds until `isOver`. Calls that wait side by side take turns, and a job that has failed fails them all. */
  function play(isOver: (hasWorked: boolean) => boolean): Promise<void> {
    const played = turn.then(async () => {
      let hasWorked = true;
      do hasWorked = await round(hasWorked);
      while (!isOver(hasWorked));
    });
    turn = played;
    return played;
  }

  /** Each look of the client costs many requests, so a pause goes on until there is something new to see. */
  const sleep: Sleep = async (ms, signal) => {
    signal?.throwIfAborted();
    const until = bed.now + ms;
    let hasNews = false;
    await play((hasWorked) => {
      hasNews ||= hasWorked;
      return bed.now >= until + (hasNews && !hasWorked ? 0 : MOST_OVERSLEPT_MS);
    });
    signal?.throwIfAborted();
  };

  /** Lets the jobs work until they have nothing to do but to wait for a timer or a process. */
  function settle(): Promise<void> {
    let rounds = 0;
    return play((hasWorked) => {
      if (++rounds > MOST_ROUNDS) throw new Error(`the jobs are still at work after ${MOST_ROUNDS} rounds`);
      return !hasWorked;
    });
  }

  const { stop } = bed;
  return Object.assign(bed, {
    disabled,
    settle,
    /** Lets the jobs work for this long. */
    pass(seconds: number): Promise<void> {
      const until = bed.now + seconds * 1000;
      return play(() => bed.now >= until);
    },
    /** Runs `berth` with the words of `line`, on the clock of the bed. */
    command(line: string, { input, meanwhile }: CommandOptions = {}) {
      const pause: Sleep = async (ms, signal) => {
        await sleep(ms, signal);
        await meanwhile?.();
      };
      return berthCommandWith({ env: bed.env, clock, sleep: pause }, line.split(' '), input);
    },
    /** Registers a pool with the nodes `n1`, `n2` and so on. Their agents send no heartbeats. */
    async addPool(spec: PoolSpecInput, nodes: number, script: Script = plainScript): Promise<ScriptedAgents> {
      await bed.berth.registerPool({ shards: 1, ...spec });
      const ofPool = new ScriptedAgents(bed.berth, spec.pool, clock, script);
      agents.push(ofPool);
      for (let node = 1; node <= nodes; node++) await ofPool.register(`n${node}`, `10.0.0.${node}`);
      await settle();
      return ofPool;
    },
    async stop(): Promise<void> {
      await turn.finally(() => {
        sources.close();
        return stop();
      });
    },
  });
}
