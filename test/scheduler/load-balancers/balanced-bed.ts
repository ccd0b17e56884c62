import { isAmongTargets } from '../../../lib/agent/draining.ts';
import { longestStopDelaySecondsOf } from '../../../lib/model/stop-delay.ts';
import { targetStatusesOf } from '../../../lib/model/targets.ts';
import { isLive } from '../../../lib/model/task.ts';
import type { Template } from '../../../lib/model/template.ts';
import type { Evaluation, SchedulerContext } from '../../../lib/scheduler/ports.ts';
import type { SlotTask } from '../../../lib/scheduler/reconcile/slot-view.ts';
import type { TargetId } from '../../../lib/scheduler/targets/ports.ts';
import { Bed } from '../bed.ts';
import type { NodeSetup, Setup } from '../world.ts';
import { SimulatedElb } from './simulated-elb.ts';

export const CHOSEN = { chosenPorts: [{ target: 80 }] };

const addressOf = (nodeId: string): string => `10.0.0.${nodeId.slice(1)}`;

/** The scheduler behind load balancers. Its agents hold stopped tasks, and start none on a port that is still in use. */
export class BalancedBed extends Bed {
  readonly violations: string[] = [];
  /** Instances that have ended, whether or not Berth knows that. */
  readonly terminated = new Set<string>();
  /** The tasks that got their stop signal at their drain deadline. */
  readonly overdue: SlotTask[] = [];
  /** The number of tasks that were held until they had drained. */
  drained = 0;
  /** A task of an image whose name begins with `sick` fails the load balancer's health check. */
  readonly elb = new SimulatedElb({
    now: () => this.now,
    exists: (id) => !this.terminated.has(id),
    answers: (target) =>
      this.unended.some(
        (task) => task.state === 'running' && isAt(task, target) && !this.imageOf(task)?.startsWith('sick'),
      ),
  });
  readonly #stoppedAt = new Map<string, number>();

  constructor(setup: Setup = {}) {
    super(setup);
    const { agent } = this;
    this.agent = (task, usual) => {
      if (this.terminated.has(task.nodeId)) return undefined;
      if (usual === 'running' && this.#isPortInUse(task)) return undefined;
      return usual === 'shutdown' && task.state === 'running' && this.#holds(task) ? undefined : agent(task, usual);
    };
  }

  override register(nodeId: string, spec: NodeSetup = {}): void {
    super.register(nodeId, { addresses: [{ ip: addressOf(nodeId) }], ...spec });
  }

  override evaluate(evaluation: Evaluation, more: Partial<SchedulerContext> = {}): Promise<void> {
    return super.evaluate(evaluation, { targetGroups: this.elb, ...more });
  }

  /** The states of a group's targets, sorted. */
  states(arn: string): string[] {
    return this.elb
      .targets(arn)
      .map(({ state }) => state)
      .sort();
  }

  #isPortInUse({ taskId, nodeId, ports }: SlotTask): boolean {
    const others = this.unended.filter((other) => other.taskId !== taskId && other.state === 'running');
    return others.some((other) => ports.some(({ value }) => isAt(other, { id: nodeId, port: value })));
  }

  #holds(task: SlotTask): boolean {
    const template = this.templates.get(task.template) as Template;
    const since = this.#stoppedAt.get(task.taskId) ?? this.now;
    this.#stoppedAt.set(task.taskId, since);
    if (!template.targetGroups || isLive(task)) return false;
    const isListed = (serviceId: string) =>
      isAmongTargets(task, targetStatusesOf(this.targets.get(serviceId)?.groups ?? []));
    if (isListed(task.serviceId)) {
      if (this.now < since + longestStopDelaySecondsOf(template) * 1000) return true;
      this.overdue.push(task);
      return false;
    }
    const stored = targetStatusesOf(this.targets.get(task.serviceId)?.groups ?? []);
    // A service's last target is never drained, also once a successor has taken over its port.
    if (stored.some(({ nodeId, port, isLast }) => isLast && isAt(task, { id: nodeId, port }))) return false;
    if (this.now > since) this.drained++;
    // What a dead task of another service has left at this port is not this task's target.
    if ([...this.targets.keys()].some(isListed)) return false;
    for (const { arn } of template.targetGroups) {
      const target = this.elb.targets(arn).find((one) => isAt(task, one));
      if (target) this.violations.push(`${task.taskId} gets its stop signal, but is ${target.state} in ${arn}`);
    }
    return false;
  }
}

export function isAt({ nodeId, ports }: SlotTask, { id, port }: TargetId): boolean {
  return (id === nodeId || id === addressOf(nodeId)) && ports.some(({ value }) => value === port);
}
