import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SCOPES } from '../../../sim/clouds/identities.ts';
import { type BerthBed, startBerthBed } from '../../../test/beds/berth.ts';
import { CLOUD_SETTINGS, CLOUDS, CloudBed, type CloudName } from '../../../test/beds/scaler-clouds.ts';
import { berthCommand } from '../../../test/support/command.ts';
import { clusterIdOf, clustersJson } from '../../node-scaler/clusters/cluster-settings.ts';
import { scalerStore } from '../../store/scaler-store.ts';
import { systemClock } from '../../time.ts';

let berth: BerthBed;
beforeAll(async () => {
  berth = await startBerthBed();
});
afterAll(() => berth.stop());

/** A cluster whose pool has to grow, and a PATH that has nothing but stand-ins for `gcloud` and `az`. */
async function start(name: CloudName) {
  const bed: CloudBed = await CloudBed[name](1);
  const folder = mkdtempSync(join(tmpdir(), 'berth-clouds-'));
  onTestFinished(async () => {
    await bed.close();
    rmSync(folder, { recursive: true });
  });
  bed.retarget(3, { config: { nodepool: 'games', maxNodes: '2' } });
  const token = bed.cloud.identities.issue(Object.values(SCOPES));
  const tool = join(folder, name === 'gke' ? 'gcloud' : 'az');
  writeFileSync(tool, `#!/bin/sh\necho "$@" >> "${folder}/asked"\necho ${token}\n`, { mode: 0o755 });
  const kubeconfig = join(folder, 'kubeconfig');
  writeFileSync(kubeconfig, bed.cloud.kubernetes.kubeconfig());
  const env = { ...berth.env, ...bed.env, PATH: folder, BERTH_CLUSTERS: clustersJson([CLOUD_SETTINGS[name]]) };
  const run = (words: string[], more: object = {}) => berthCommand({ ...env, ...more }, words);
  return { bed, run, tool, kubeconfig, asked: () => readFileSync(join(folder, 'asked'), 'utf8') };
}

describe.each(CLOUDS)('on %s', (name) => {
  it("berth scaler check shows the next tick by the person's own tokens, and changes nothing", async () => {
    const { bed, run, asked } = await start(name);
    const { out, err } = await run(['scaler', 'check']);
    expect(err).toBe('');
    expect(out).toContain(`${name}, group of 1 (0 to 2)`);
    expect(out).toMatch(/game: would order 1 /);
    expect(out).not.toContain('forward');
    expect(bed.takeCalls().filter((call) => !/\.get$|list/.test(call))).toEqual([]);
    expect(asked()).toMatch(name === 'gke' ? /^auth print-access-token\n$/ : /^(account get-access-token .*\n){2}$/);
  });

  it('berth scaler check says how to log in, and status needs no login with a kubeconfig', async () => {
    const { run, tool, kubeconfig } = await start(name);
    rmSync(tool);
    expect((await run(['scaler', 'check'])).out).toMatch(
      /did not return a token \(it is not installed\): run `.* login`/,
    );
    expect((await run(['scaler', 'status', '--kubeconfig', kubeconfig])).out).toMatch(/\ngame /);
  });

  it('berth doctor checks identity, limits and other writers, and asks nothing about EKS', async () => {
    const { bed, run, kubeconfig } = await start(name);
    bed.cloud.api.pool.management = { autoUpgrade: true };
    bed.cloud.api.cluster.autoUpgradeProfile = { upgradeChannel: 'stable' };
    const { findings } = JSON.parse((await run(['doctor', '--json', '--kubeconfig', kubeconfig])).out);
    const of = (wanted: string) => findings.filter(({ check }: { check: string }) => check === wanted);
    expect(of('identity')).toMatchObject([
      { outcome: 'problem', mend: expect.stringContaining(`docs/gke-and-aks.md#${name}`) },
    ]);
    expect(of('CRD')).toMatchObject([{ outcome: 'ok' }]);
    expect(of('bounds')).toMatchObject([{ outcome: 'problem', message: expect.stringContaining('maximum of 2') }]);
    expect(of('other writers')).toMatchObject([
      { outcome: 'warning', message: expect.stringContaining('auto-upgrade') },
    ]);
    expect([...of('endpoint'), ...of('access entry')]).toEqual([]);
  });

  it('berth doctor wants both roles bound to the identity, and names an example that fits the cloud', async () => {
    const { bed, run, kubeconfig } = await start(name);
    const { store } = bed.cloud;
    const mends = async () => {
      const { findings } = JSON.parse((await run(['doctor', '--json', '--kubeconfig', kubeconfig])).out);
      return findings.flatMap(({ outcome, mend }: Record<string, string>) => (outcome === 'warning' ? mend : []));
    };
    const bind = (user: string) =>
      store.create('clusterrolebindings', {
        apiVersion: 'rbac.authorization.k8s.io/v1',
        kind: 'ClusterRoleBinding',
        metadata: { name: `for-${user.slice(0, 5)}` },
        roleRef: { kind: 'ClusterRole', name: 'berth-node-scaler' },
        subjects: [{ kind: 'User', name: user }],
      });
    const { gke, aks } = CLOUD_SETTINGS[name];
    store.delete('gameservernodes', 'game');
    bind(aks?.clientId ?? 'other@games.iam.gserviceaccount.com');
    const rest = [expect.stringContaining('--role berth-node-scaler-events --user '), expect.stringContaining(name)];
    expect(await mends()).toEqual([expect.stringContaining('--clusterrole berth-node-scaler --user '), ...rest]);
    bind(gke?.serviceAccount ?? 'principal');
    expect(await mends()).toEqual(rest);
  });
});

it('a cluster that is only known from its ticks is listed, with what the command lacks', async () => {
  const { run } = await start('gke');
  const [cluster, now] = [clusterIdOf(CLOUD_SETTINGS.gke), systemClock()];
  const store = scalerStore(berth.connection.dynamo, { scaler: berth.env.BERTH_TABLE_SCALER ?? '' });
  await store.begin({ cluster, scheduledAt: now, holder: 'f', now, until: now });
  const { out } = await run(['doctor'], { BERTH_CLUSTERS: '' });
  expect(out).toContain(`${cluster} is outside EKS, and its settings are not known here: set BERTH_CLUSTERS`);
});

it("the command never reads the function's secret for a cluster", async () => {
  const { bed, run, kubeconfig } = await start('gke');
  const secretArn = 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:own-AbCdEf';
  const own = { name: 'own', region: 'basement', kubernetes: { endpoint: bed.cloud.kubernetes.url, secretArn } };
  const more = { BERTH_CLUSTERS: JSON.stringify([own]) };
  expect((await run(['scaler', 'status'], more)).out).toContain('the node scaler: add --kubeconfig FILE');
  expect((await run(['scaler', 'status', '--kubeconfig', kubeconfig], more)).out).toMatch(/\ngame /);
});
