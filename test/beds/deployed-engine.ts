import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { berthApp } from '../../infra/berth-app.ts';
import type { DeploymentInput } from '../../infra/deployment.ts';
import { type Engine, type EngineOptions, startEngine } from '../../local/engine.ts';

/** The engine on the templates for these settings of `berth.json`. A function is loaded for its first event. */
export async function startDeployedEngine(deployment: DeploymentInput, options: EngineOptions): Promise<Engine> {
  const assembly = mkdtempSync(join(tmpdir(), 'berth-assembly-'));
  const remove = () => rmSync(assembly, { recursive: true, force: true });
  try {
    berthApp({ outdir: assembly, deployment, checks: false }).synth();
    const engine = await startEngine({ warm: false, ...options, assembly });
    const { stop } = engine;
    return Object.assign(engine, { stop: () => stop().finally(remove) });
  } catch (error) {
    remove();
    throw error;
  }
}
