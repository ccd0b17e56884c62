import { readFileSync } from 'node:fs';
import ts from 'typescript';
import * as z from 'zod/mini';
import { deploymentSchema } from '../../../infra/deployment.ts';
import { nodeSpecSchema } from '../../../lib/model/node.ts';
import { planSchema } from '../../../lib/model/plan.ts';
import { poolSpecSchema } from '../../../lib/model/pool.ts';
import { NODE_REJECTION_CODES, PLAN_REJECTION_CODES } from '../../../lib/model/rejection-codes.ts';
import { planResultSchema } from '../../../lib/model/result.ts';
import { taskSchema } from '../../../lib/model/task.ts';
import { REGION_PATTERN } from '../../../lib/node-scaler/clusters/cluster-settings.ts';
import { CLOUD_PROVIDERS } from '../../../lib/node-scaler/gameservernode/config.ts';
import { BOUNDS } from '../../../lib/settings/settings.ts';
import { nodeReportSchema, reportsSchema, taskReportSchema } from '../../../lib/task-reporter/report.ts';
import { NOTES, type Schema } from './compatibility.ts';
import { ITEMS } from './items.ts';

/** A JSON Schema of `docs/schemas`, and what it is made from. */
interface Published {
  readonly title: string;
  readonly description: string;
  readonly schema: z.ZodMiniType;
  /** `input`: what a user writes, so that what has a default may be left out. */
  readonly io: 'input' | 'output';
  /** Where its fields are described: the comments there are the descriptions here. */
  readonly sources: readonly string[];
  /** Descriptions that are built from constants, by the names of their fields. They take the place of comments. */
  readonly built?: Readonly<Record<string, string>>;
}

const REJECTION_CODE =
  `The first rule that failed: ${NODE_REJECTION_CODES.join(', ')}, or the name of the resource that was short (cpu, memory, disk, or the user's own). ` +
  `${PLAN_REJECTION_CODES.join(' and ')} are about the whole plan, and are listed for each of its nodes.`;

const ONE_TASK =
  'Beyond this schema: a task id may appear only once in a plan, and `pool` is the message group that the plan is sent in.';

const PUBLISHED: Readonly<Record<string, Published>> = {
  plan: {
    title: 'Plan',
    description: `What a scheduler worker proposes for one pool: one message of the plan queue, as JSON of at most 1 MiB. ${ONE_TASK}`,
    schema: planSchema,
    io: 'input',
    sources: ['lib/model/placement.ts', 'lib/model/plan.ts'],
  },
  'plan-array': {
    title: 'PlanArray',
    description: 'Several plans of one pool in one message of the plan queue. Each gets a result of its own.',
    schema: z
      .array(z.unknown().register(z.globalRegistry, { $ref: 'urn:berth:v1:plan' }))
      .check(z.minLength(1), z.maxLength(BOUNDS.plansPerMessage)),
    io: 'input',
    sources: [],
  },
  ...Object.fromEntries(Object.entries(ITEMS).map(([name, schema]) => [`${name}-item`, publishedItem(name, schema)])),
  result: {
    title: 'PlanResult',
    description: 'The result of a plan. Written once, kept for 16 days.',
    schema: planResultSchema,
    io: 'output',
    sources: ['lib/model/result.ts'],
    built: { code: REJECTION_CODE },
  },
  node: {
    title: 'Node',
    description:
      'The input that registers a node, or updates its registration. Beyond this schema: reserved ports are ports and ranges of ports, "22,80-90".',
    schema: nodeSpecSchema,
    io: 'input',
    sources: ['lib/model/node.ts'],
  },
  pool: {
    title: 'Pool',
    description: 'The input that creates a pool, or changes its settings.',
    schema: poolSpecSchema,
    io: 'input',
    sources: ['lib/model/pool.ts'],
  },
  task: {
    title: 'Task',
    description: 'A task as it is stored: one run of a slot on a node. Times are milliseconds since 1970.',
    schema: taskSchema,
    io: 'output',
    sources: ['lib/model/placement.ts', 'lib/model/plan.ts', 'lib/model/task.ts'],
  },
  reports: {
    title: 'Reports',
    description: 'One message of the reports queue, as JSON of at most 1 MiB.',
    schema: reportsSchema,
    io: 'input',
    sources: ['lib/task-reporter/report.ts'],
  },
  'task-report': {
    title: 'TaskReport',
    description: 'A report of an agent about one task of its node.',
    schema: taskReportSchema,
    io: 'input',
    sources: ['lib/task-reporter/report.ts'],
  },
  'node-report': {
    title: 'NodeReport',
    description: 'A report of an agent about its node. The schema of nodes describes the fields.',
    schema: nodeReportSchema,
    io: 'input',
    sources: ['lib/task-reporter/report.ts'],
  },
  deployment: {
    title: 'Deployment',
    description: 'The settings of one deployment of Berth: the content of berth.json.',
    schema: deploymentSchema,
    io: 'input',
    sources: [
      'lib/node-scaler/clusters/cloud-settings.ts',
      'lib/node-scaler/clusters/cluster-settings.ts',
      'infra/constructs/common-settings.ts',
      'infra/constructs/vpc-ids.ts',
      'infra/deployment.ts',
    ],
  },
};

function publishedItem(name: string, schema: z.ZodMiniType): Published {
  const description = 'The stable attributes of this DynamoDB item. docs/reference/tables.md says what each means.';
  return { title: `The ${name} item`, description, schema, io: 'output', sources: [] };
}

/** The schemas that programs in other languages rely on. */
export const PROTOCOL = Object.entries(PUBLISHED)
  .filter(([name]) => /^plan|^result|report|-item$/.test(name))
  .map(([name, { io }]) => [name, io] as const);

/** A line for each schema of the protocol, as it was promised. */
export const PROMISED_FILE = new URL('berth-v1.jsonl', import.meta.url);

export function promisedSchemas(): Map<string, Schema> {
  const lines = readFileSync(PROMISED_FILE, 'utf8').split('\n').filter(Boolean);
  return new Map(lines.map((line) => JSON.parse(line)));
}

export function promisedLine(name: string): string {
  const schema = JSON.parse(schemaText(name), (key, value) =>
    NOTES.has(key) && typeof value === 'string' ? undefined : value,
  );
  return `${JSON.stringify([name, schema])}\n`;
}

export const SCHEMA_FILES = Object.keys(PUBLISHED).map((name) => [name, `docs/schemas/${name}.schema.json`] as const);

/** A rule of clusters that zod checks by a function, and so cannot write. */
const REGION_OF_EKS = {
  if: { anyOf: [...CLOUD_PROVIDERS, 'kubernetes'].map((key) => ({ properties: { [key]: true }, required: [key] })) },
  else: { properties: { region: { type: 'string', pattern: REGION_PATTERN.source } } },
};

/** The JSON Schema (draft 2020-12) of `name`, as the text of its file. */
export function schemaText(name: string): string {
  const published = PUBLISHED[name];
  if (!published) throw new Error(`no schema is published as ${name}`);
  const { title, description, schema, io, sources, built = {} } = published;
  const comments = new Map([...sources.flatMap((source) => [...fieldComments(source)]), ...Object.entries(built)]);
  const json = z.toJSONSchema(schema, {
    io,
    unrepresentable: 'any',
    target: 'draft-2020-12',
    override({ jsonSchema }) {
      if (jsonSchema.properties?.gke !== undefined) Object.assign(jsonSchema, REGION_OF_EKS);
      // A reader must accept attributes that are added later.
      if (io === 'output' && jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties;
    },
  });
  const { $schema, ...rest } = described(json, comments) as Record<string, unknown>;
  return `${JSON.stringify({ $schema, $id: `urn:berth:v1:${name}`, title, description, ...rest }, undefined, 2)}\n`;
}

/** `json` with the description of each property whose name has a comment. */
function described(json: unknown, comments: ReadonlyMap<string, string>): unknown {
  if (Array.isArray(json)) return json.map((item) => described(item, comments));
  if (typeof json !== 'object' || json === null) return json;
  return Object.fromEntries(
    Object.entries(json).map(([key, value]) => {
      if (key !== 'properties') return [key, described(value, comments)];
      const properties = Object.entries(value as object).map(([name, property]) => {
        const comment = comments.get(name);
        if (property === true) return [name, property];
        const inner = described(property, comments) as object;
        return [name, comment === undefined ? inner : { description: comment, ...inner }];
      });
      return [key, Object.fromEntries(properties)];
    }),
  );
}

/** The comments on the fields of the objects in a source file, by name. */
function fieldComments(path: string): Map<string, string> {
  const text = readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
  const source = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
  const comments = new Map<string, string>();
  const visit = (node: ts.Node): void => {
    if ((ts.isPropertyAssignment(node) || ts.isShorthandPropertyAssignment(node)) && ts.isIdentifier(node.name)) {
      const comment = ts.getTextOfJSDocComment(ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc).at(-1)?.comment);
      if (comment !== undefined) comments.set(node.name.text, comment.replaceAll(/\s+/g, ' '));
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return comments;
}
