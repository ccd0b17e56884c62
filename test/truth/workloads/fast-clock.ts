import type { KubernetesApi } from '../../../lib/kubernetes/api.ts';
import { type EpochMs, isoTime } from '../../../lib/time.ts';

/** The time of the node scaler and the machines, which a test moves. It must be years ahead of the real time, on which Kubernetes runs. */
export class FastClock {
  readonly #start: EpochMs;
  readonly #steps: { readonly real: number; readonly now: EpochMs }[] = [];

  constructor(start: EpochMs) {
    this.#start = start;
  }

  readonly now = (): EpochMs => this.#steps.at(-1)?.now ?? this.#start;

  set(now: EpochMs): void {
    this.#steps.push({ real: Date.now(), now });
  }

  /** `api` with the times that Kubernetes has written moved onto this clock. Otherwise every grace period would be over at once. */
  onto(api: KubernetesApi): KubernetesApi {
    return {
      ...api,
      request: async (request) => {
        const answer = await api.request(request);
        if (answer === undefined) return undefined;
        return JSON.parse(JSON.stringify(answer).replace(/(?<=")[\d-]{10}T[\d:]{8}Z(?=")/g, (at) => this.#moved(at)));
      },
    };
  }

  #moved(written: string): string {
    const at = Date.parse(written);
    if (at >= this.#start) return written;
    // Kubernetes rounds down to seconds.
    return isoTime(this.#steps.findLast(({ real }) => real < at + 1000)?.now ?? this.#start);
  }
}
