import type { Provider } from '../node-scaler/state/ports.ts';

/** The provider of a cluster whose machines Berth can neither order nor end: every call succeeds and does nothing. */
export const minikube: Provider = {
  capabilities: { changesSize: false },
  validate: async () => ({ problems: [], warnings: [] }),
  describe: async () => undefined,
  inspect: async () => undefined,
  locate: async () => new Map(),
  increase: async () => undefined,
  endMachine: async () => undefined,
};
