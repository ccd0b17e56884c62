import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { App, Stack } from 'aws-cdk-lib';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import {
  BerthAgents,
  type BerthAgentsProps,
  BerthControlPlane,
  type BerthControlPlaneProps,
} from '../../infra/constructs/index.ts';
import { QUEUE_ENV, QUEUE_IDS, type QueueName, TABLES } from '../../lib/store/tables.ts';
import { byType, type Resource, type TemplateJson } from './synthesized.ts';

/** An app as a user of `BerthAgents` writes it. `close` removes its files. */
export class AgentsStack {
  readonly outdir = mkdtempSync(join(tmpdir(), 'berth-agents-'));
  readonly app: App;
  readonly stack: Stack;
  readonly berth: BerthControlPlane;
  readonly vpc: ec2.IVpc;

  constructor(props: BerthControlPlaneProps | ((stack: Stack) => BerthControlPlaneProps) = {}, checks = false) {
    this.app = new App({ outdir: this.outdir, builtinCloudFormationValidation: checks, analyticsReporting: false });
    this.stack = new Stack(this.app, 'Mine');
    const given = typeof props === 'function' ? props(this.stack) : props;
    this.berth = new BerthControlPlane(this.stack, 'Berth', { scheduler: true, ...given });
    const subnetConfiguration = [ec2.SubnetType.PRIVATE_ISOLATED, ec2.SubnetType.PUBLIC].map((subnetType) => ({
      name: subnetType,
      subnetType,
    }));
    this.vpc = new ec2.Vpc(this.stack, 'Vpc', { subnetConfiguration }) as ec2.IVpc;
  }

  add(id = 'Workers', props: Partial<BerthAgentsProps> = {}, stack = this.stack): BerthAgents {
    const { berth, vpc } = this;
    const instanceType = new ec2.InstanceType('t3.small');
    return new BerthAgents(stack, id, { berth, vpc, pool: 'prod', instanceType, maxNodes: 3, ...props });
  }

  template(stack = this.stack): TemplateJson {
    return this.app.synth().getStackArtifact(stack.artifactId).template;
  }

  close(): void {
    rmSync(this.outdir, { recursive: true, force: true });
  }
}

/** The template of an app with one group. */
export function templateWithGroup(props: Partial<BerthAgentsProps> = {}): TemplateJson {
  const bed = new AgentsStack();
  try {
    bed.add('Workers', props);
    return bed.template();
  } finally {
    bed.close();
  }
}

/** The resource of a type whose logical id begins with `construct`. */
export function resourceOf(template: TemplateJson, type: string, construct = 'Workers'): Resource {
  const [found] = byType(template, type).filter(([id]) => id.startsWith(construct));
  if (found === undefined) throw new Error(`${construct} has no ${type}`);
  return found[1];
}

export const ROLE_ID = 'AROAWORKERS0123456789';

/**
 * A value of a template as CloudFormation resolves it. Tables and queues are those of `env`. `known` has further values, by
 * the beginning of their logical ids; any other reference gives its logical id.
 */
export function deployedValue<T>(
  value: unknown,
  env: Readonly<Record<string, string | undefined>>,
  known: Readonly<Record<string, string>> = {},
): T {
  const values: Record<string, string | undefined> = {
    'AWS::Region': env.AWS_REGION,
    'AWS::AccountId': '111122223333',
    WorkersRole: ROLE_ID,
    ...Object.fromEntries(Object.values(TABLES).map(({ id, env: name }) => [`Berth${id}`, env[name]])),
    ...Object.fromEntries(
      Object.entries(QUEUE_IDS).map(([name, { logicalId }]) => [
        `Berth${logicalId}`,
        env[QUEUE_ENV[name as QueueName]],
      ]),
    ),
    ...known,
  };
  const lookUp = (id: string): string =>
    values[id] ?? Object.entries(values).find(([start]) => id.startsWith(start))?.[1] ?? id;
  return JSON.parse(JSON.stringify(value), (_key, one) => {
    if (one?.Ref) return lookUp(one.Ref);
    if (one?.['Fn::GetAtt']) return lookUp(one['Fn::GetAtt'][0]);
    if (one?.['Fn::Join']) return one['Fn::Join'][1].join(one['Fn::Join'][0]);
    if (one?.['Fn::Sub']) return one['Fn::Sub'].replace(/\$\{(.+?)\}/g, (_: string, id: string) => lookUp(id));
    return one?.['Fn::Base64'] ? Buffer.from(one['Fn::Base64']).toString('base64') : one;
  });
}
