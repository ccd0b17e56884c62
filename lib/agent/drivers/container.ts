import { cliDriver } from './container-command.ts';
import type { ContainerDriver, DriverDependencies } from './driver.ts';
import { EngineConnection } from './engine/connection.ts';
import { EngineDriver } from './engine/driver.ts';
import { findProgram } from './process.ts';

/** The command that runs containers, if there is one. */
export function runtimeOf(asked = 'none', env: NodeJS.ProcessEnv = process.env): string | undefined {
  const runtime = asked === 'auto' ? env.BERTH_RUNTIME || 'auto' : asked;
  if (runtime === 'auto') return ['docker', 'podman'].find((program) => findProgram(program, env.PATH));
  return runtime === 'none' ? undefined : runtime;
}

/**
 * Returns a driver that uses Docker's Engine API if the runtime's CLI can connect to it, and otherwise the CLI itself. It
 * chooses when the runtime first responds.
 */
export function containerDriver(parts: DriverDependencies): ContainerDriver {
  const engine = new EngineConnection(parts.runtime);
  const fallbackDriver = cliDriver(parts);
  let chosen: ContainerDriver | undefined;
  let choosing: Promise<ContainerDriver> | undefined;

  let refusal: Error | undefined;
  const hasEngine = (): Promise<boolean> =>
    engine.negotiateVersion().then(
      () => true,
      (error: Error) => {
        // A daemon that hangs is no sign that the command lacks `system dial-stdio`.
        if (error.name === 'TimeoutError') throw error;
        refusal = error;
        return false;
      },
    );

  async function choose(): Promise<ContainerDriver> {
    if (await hasEngine()) return new EngineDriver(engine, parts);
    await fallbackDriver.probe();
    // Try the API again, because the daemon may have started since the first attempt.
    if (await hasEngine()) return new EngineDriver(engine, parts);
    parts.problems.warnSkipped(
      "use Docker's Engine API, so names work only within this node and releases are not pinned",
      refusal,
    );
    return fallbackDriver;
  }

  async function driver(): Promise<ContainerDriver> {
    choosing ??= choose().catch((error: unknown) => {
      choosing = undefined;
      throw error;
    });
    chosen = await choosing;
    return chosen;
  }

  return {
    get usesEngineApi() {
      return chosen?.usesEngineApi;
    },
    probe: async () => (await driver()).probe(),
    look: async (names) => (await driver()).look(names),
    prepare: async (launch, signal, onImage) => (await driver()).prepare(launch, signal, onImage),
    start: async (launch) => (await driver()).start(launch),
    check: async (launch, options) => (await driver()).check(launch, options),
    signal: async (name, signal) => (await driver()).signal(name, signal),
    logOf: async (launch, lines) => (await driver()).logOf(launch, lines),
    remove: async (name) => (await driver()).remove(name),
    declaredVolumesOf: async (name) => (await driver()).declaredVolumesOf?.(name) ?? [],
    publishNames: () => chosen?.publishNames?.(),
    pollNames: async () => chosen?.pollNames?.(),
    removeLeftovers: async (isAgentExiting) => chosen?.removeLeftovers?.(isAgentExiting),
    close() {
      engine.close();
      fallbackDriver.close();
    },
  };
}
