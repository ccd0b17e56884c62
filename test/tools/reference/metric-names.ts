import ts from 'typescript';
import { ALARM_METRICS, CAUSE_METRIC } from '../../../lib/settings/alarm-metrics.ts';
import { schemaText } from '../schemas/schemas.ts';
import { nodesIn, sourcesWith, stringsIn } from './sources.ts';

const FULL_NAME = /^[a-z]+\.[a-z_]+$/;

function initializerOf(source: ts.SourceFile, name: string): ts.Node {
  const { initializer } = nodesIn(source, ts.isVariableDeclaration).find((one) => one.name.getText() === name) ?? {};
  if (!initializer)
    throw new Error(`${source.fileName} has no ${name} any more: mend test/tools/reference/metric-names.ts`);
  return initializer;
}

const propertiesOf = (node: ts.Node): ts.ObjectLiteralElementLike[] => nodesIn(node, ts.isObjectLiteralElementLike);
const keysOf = (node: ts.Node): string[] => propertiesOf(node).flatMap(({ name }) => name?.getText() ?? []);
const textsOf = (node: ts.Node): string[] =>
  nodesIn(node, ts.isPropertyAssignment).flatMap(({ initializer }) => stringsIn(initializer));

const problemsOf = (source: ts.SourceFile): string[] => [
  ...textsOf(initializerOf(source, 'METRIC_BY_REASON')),
  ...stringsIn(initializerOf(source, 'PROBLEM_METRICS')),
];

const countedByReporter = (): string[] =>
  sourcesWith(/\.count\('/, ['lib/task-reporter', 'functions/task-reporter']).flatMap(({ text }) =>
    [...text.matchAll(/\.count\('(\w+)'/g)].map(([, name = '']) => name),
  );

/** Where the endings of each name that is put together come from, by its beginning and its variable. */
const ENDINGS: Readonly<Record<string, (source: ts.SourceFile) => readonly string[]>> = {
  'plan.status': () => JSON.parse(schemaText('result')).properties.status.enum,
  'report.name': (source) => [...countedByReporter(), ...textsOf(initializerOf(source, 'METRICS'))],
  'scaler.name': problemsOf,
  'scaler.problem': problemsOf,
  'scaler.what': (source) => [
    ...keysOf(initializerOf(source, 'values')),
    ...keysOf(initializerOf(source, 'bufferValues')),
  ],
};

/** The metrics that a source writes. Throws if it puts a name together in an unknown way, so that none is missed. */
export function metricsIn(source: ts.SourceFile): string[] {
  const composed = nodesIn(source, ts.isCallExpression).flatMap(({ expression, arguments: [name] }) => {
    if (!expression.getText().endsWith('.addMetric') || !name || !ts.isTemplateExpression(name)) return [];
    const endings = ENDINGS[`${name.head.text}${name.templateSpans[0]?.expression.getText()}`]?.(source);
    if (endings) return endings.map((ending) => `${name.head.text}${ending}`);
    throw new Error(`${source.fileName}: say in test/tools/reference/metric-names.ts what ${name.getText()} can be`);
  });
  return [...stringsIn(source).filter((text) => FULL_NAME.test(text)), ...composed];
}

export function metricNames(): string[] {
  const shared = [...Object.values(ALARM_METRICS), CAUSE_METRIC];
  return [...new Set([...sourcesWith(/\.addMetric\(/, ['functions']).flatMap(metricsIn), ...shared])].sort();
}
