import { expect } from 'vitest';
import type { EksOptions } from '../../infra/init/eks-files.ts';

const LIST = 'docs/node-groups.md#before-you-scale-to-zero';
const EDIT = 'Set your own hours, time zone and sizes';
const DRAIN = 'Nodes above the target drain as soon as you apply';

interface EksForm {
  readonly name: string;
  readonly options: EksOptions;
  readonly drained: string;
}

/** The forms of `berth init --eks`. Each writes a CDK app, or a module with `--terraform`. */
export const EKS_FORMS: readonly EksForm[] = [
  { name: 'a group', options: { nodegroup: 'workers' }, drained: 'the group' },
  { name: 'a shared group', options: { nodegroup: 'workers', clusterAutoscaler: true }, drained: 'the group' },
  { name: 'a NodePool', options: { nodepool: 'apps' }, drained: 'the NodePool' },
  { name: 'both', options: { nodegroup: 'system', nodepool: 'apps' }, drained: 'the group and the NodePool' },
];

/**
 * Expects that the steps ask for sizes too, that one block of commands ends with the check, and that the warning comes
 * before the next block applies the file.
 */
export function expectDrainWarning(steps: string, schedule: string, drained: string): void {
  expect(steps).toMatch(new RegExp(`${EDIT} in \\S*berth\\.yaml`));
  expect(steps.includes('0 means asleep')).toBe(drained.includes('NodePool'));
  const blocks = steps.split('\n\n');
  const applies = blocks.findIndex((block) => /kubectl apply -f \S*berth\.yaml/.test(block));
  const [check, warning = ''] = blocks.slice(applies - 2, applies);
  expect(check).toMatch(/scaler check .*$/);
  expect(warning).toMatch(new RegExp(`^${DRAIN} berth.yaml, also by day, and can lose data.*${LIST}`, 's'));
  expect(warning).toContain(`drains all nodes of ${drained} outside of the schedule`);
  for (const object of schedule.split('---\n')) {
    expect(object).toMatch(new RegExp(`^# ${EDIT}\\. ${DRAIN} this, also by day,\\n# and can lose data.*${LIST}`));
    // Scripts apply this file, and expect it to act.
    expect(object).not.toContain('paused');
  }
}
