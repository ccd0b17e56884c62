/**
 * What a node must be in the end: everything happens at the moment at which it was said. There is no queue here, and no
 * code of Berth.
 */

type Labels = Record<string, string>;

export type Said =
  | { kind: 'status'; status: string }
  | { kind: 'capacity'; capacity: { cpu: number } }
  | { kind: 'task'; taskId: string; state: string }
  | { kind: 'label'; name: string; value: string | null }
  | {
      kind: 'registration';
      status: string;
      capacity: { cpu: number };
      labels: Labels;
      reservedPorts: string;
      cores: number[];
    };

export type Speaker = 'agent' | 'scaler' | 'operator';

export class ModelNode {
  status = '';
  cpu = 0;
  cores: number[] = [];
  readonly ends = new Map<string, string>();
  #labels: Partial<Record<Speaker, Labels>> = {};
  #ports: Partial<Record<Speaker, string>> = {};

  hear(speaker: Speaker, said: Said): void {
    if ('status' in said) this.status = said.status;
    if ('capacity' in said) this.cpu = said.capacity.cpu;
    if (said.kind === 'task' && said.state !== 'running') this.ends.set(said.taskId, said.state);
    if (said.kind === 'label') {
      const { [said.name]: _old, ...others } = this.#labels.operator ?? {};
      this.#labels.operator = said.value === null ? others : { ...others, [said.name]: said.value };
    }
    if (said.kind !== 'registration') return;
    if (speaker === 'operator') [this.#labels, this.#ports] = [{}, {}];
    if (speaker !== 'scaler') this.cores = said.cores;
    this.#labels[speaker] = said.labels;
    this.#ports[speaker] = said.reservedPorts;
  }

  get labels(): Labels {
    return { ...this.#labels.agent, ...this.#labels.scaler, ...this.#labels.operator };
  }

  get ports(): number[] {
    return [...new Set(Object.values(this.#ports).filter(Boolean).map(Number))].sort();
  }
}

/** True if a pool may refuse to act on its dead nodes: nobody is left to be heard, or it has lost several and too many. */
export function mayBeSilent(dead: number, inService: number, sound: number, maxLostPercent: number): boolean {
  return dead * 100 > maxLostPercent * (dead + inService) && (sound === 0 || dead > 1);
}
