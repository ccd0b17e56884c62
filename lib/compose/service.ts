import { constants } from 'node:os';
import type { ScheduledServiceInput } from '../client/services/spec.ts';
import { DRIVERS, type TemplateInput } from '../model/template.ts';
import { deployOf } from './deploy.ts';
import { readEnvFile } from './env-file.ts';
import { type Field, given } from './field.ts';
import { grantedFiles, mountsOf } from './mounts.ts';
import { portsOf } from './ports.ts';
import { declared, type Stack } from './stack.ts';

const IGNORED = {
  build: 'Berth builds no images; push one, and name it in `image`',
  depends_on: 'services start together, so a task must wait for what it needs',
  links: 'names resolve only between the tasks of one node',
  expose: 'only `ports` are published',
  container_name: 'each task has a name of its own',
} as const;

/** What only a container has. */
const OF_CONTAINERS = [
  'image',
  'user',
  'hostname',
  'tty',
  'tmpfs',
  'read_only',
  'cap_drop',
  'volumes',
  'networks',
  'logging',
] as const;

const KEYS = [
  ...(Object.keys(IGNORED) as (keyof typeof IGNORED)[]),
  ...OF_CONTAINERS,
  ...(['command', 'entrypoint', 'environment', 'env_file', 'working_dir', 'labels', 'ports', 'configs'] as const),
  ...(['secrets', 'healthcheck', 'restart', 'stop_signal', 'stop_grace_period', 'deploy', 'x-berth'] as const),
];

/** One entry of `services`. The caller checks the result against its schema. */
export function serviceOf(name: string, service: Field, stack: Stack): ScheduledServiceInput {
  const fields = service.fields(...KEYS);
  for (const [key, why] of Object.entries(IGNORED)) service.at(key).ignore(why);
  const own = fields['x-berth'].fields('driver', 'priority', 'movable', 'progress_deadline');
  const driver = own.driver.oneOf(DRIVERS);
  const { policy, resources } = deployOf(fields.deploy, fields.restart);
  const template: TemplateInput = given({
    driver,
    entrypoint: wordsOf(fields.entrypoint),
    command: wordsOf(fields.command),
    environment: environmentOf(fields.env_file, fields.environment, stack),
    workingDir: fields.working_dir.text(),
    labels: textsByName(fields.labels),
    ports: portsOf(fields.ports),
    configs: grantedFiles(fields.configs, 'configs', stack).map(({ value, ...file }) => ({ content: value, ...file })),
    secrets: grantedFiles(fields.secrets, 'secrets', stack).map(({ value, ...file }) => ({ name: value, ...file })),
    healthcheck: healthcheckOf(fields.healthcheck),
    stopSignal: fields.stop_signal.as('a signal, such as SIGINT', signalIn),
    stopGraceSeconds: fields.stop_grace_period.seconds(),
    ...resources,
    ...(driver === 'process' ? processOf(service) : containerOf(name, fields, stack)),
  });
  return {
    serviceId: `${stack.name}_${name}`,
    stack: stack.name,
    template,
    imageDefaults: {
      stopSignal: template.stopSignal === undefined,
      healthcheck: !fields.healthcheck.isMap || template.healthcheck !== undefined,
    },
    ...policy,
    ...given({
      priority: own.priority.integer(),
      movable: own.movable.flag(),
      progressDeadlineSeconds: own.progress_deadline.seconds(),
    }),
  };
}

/** A process that went without its `user` or `read_only` would have more rights than the file says. */
function processOf(service: Field): TemplateInput {
  for (const key of OF_CONTAINERS) {
    if (service.at(key).isThere) service.at(key).refuse('needs a container: take it out, or the driver `process`');
  }
  return {};
}

function containerOf(name: string, fields: Record<(typeof OF_CONTAINERS)[number], Field>, stack: Stack): TemplateInput {
  const logging = fields.logging.fields('driver', 'options');
  return given({
    image: fields.image.text(),
    user: fields.user.text(),
    hostname: fields.hostname.text(),
    tty: fields.tty.flag(),
    readOnly: fields.read_only.flag(),
    capDrop: fields.cap_drop.texts(),
    mounts: mountsOf(fields.volumes, fields.tmpfs, stack),
    networks: networksOf(name, fields.networks, stack),
    logging: fields.logging.isThere
      ? given({ driver: logging.driver.text(), options: textsByName(logging.options) })
      : undefined,
  });
}

function networksOf(service: string, networks: Field, stack: Stack): TemplateInput['networks'] {
  const joined = networks.isMap
    ? networks.entries().map(([key, field]) => ({
        name: declared(stack, 'networks', field, key),
        aliases: field.fields('aliases').aliases.texts(),
      }))
    : networks.items().map((field) => ({ name: declared(stack, 'networks', field), aliases: [] }));
  if (joined.length === 0) joined.push({ name: stack.networks.get('default'), aliases: [] });
  return joined
    .flatMap(({ name, aliases }) =>
      name === undefined ? [] : [{ name, aliases: [...new Set([service, ...aliases])] }],
    )
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function textsByName(field: Field): Record<string, string> {
  return Object.fromEntries(field.pairs().map(([name, value = '']) => [name, value]));
}

/** Later files take precedence over earlier ones, and `environment` over all. */
function environmentOf(files: Field, environment: Field, stack: Stack): Record<string, string> {
  const found = new Map<string, string>();
  for (const file of files.oneOrMore()) {
    const long = file.isMap ? file.fields('path', 'required', 'format') : undefined;
    const text = stack.readFile(long?.path.required() ?? file, long?.required.flag() === false) ?? '';
    const outer = file.variables();
    const variables = { ...outer, get: (name: string) => outer.get(name) ?? found.get(name) };
    const onProblem = (line: number, message: string): void => file.refuse(`line ${line} of that file: ${message}`);
    const raw = long?.format.oneOf(['raw']) !== undefined;
    for (const [name, value] of readEnvFile(text, { variables, raw, onProblem })) found.set(name, value);
  }
  for (const [name, written] of environment.pairs()) {
    const value = written ?? environment.reading.variables.get(name);
    if (value === undefined) found.delete(name);
    else found.set(name, value);
  }
  return Object.fromEntries(found);
}

function signalIn(text: string): string | undefined {
  const name = /^(?:SIG)?([A-Z][A-Z\d+]{1,9})$/.exec(text.toUpperCase())?.[1];
  // The nodes run Linux, whose further signals this machine may not know.
  const isKnown = name && (`SIG${name}` in constants.signals || /^(PWR|POLL|STKFLT|RTM(IN|AX)(\+\d+)?)$/.test(name));
  return isKnown ? `SIG${name}` : undefined;
}

/** A list as it is, or a line that is split as a shell would. No shell runs it. */
function wordsOf(field: Field): string[] | undefined {
  if (Array.isArray(field.value)) return field.texts();
  const line = field.text();
  if (line === undefined) return undefined;
  const words: string[] = [];
  let [word, quote]: (string | undefined)[] = [];
  for (let at = 0; at < line.length; at++) {
    const sign = line.charAt(at);
    if (quote === undefined && /\s/.test(sign)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else if (sign === '\\' && (quote === undefined || (quote === '"' && /["\\$`\n]/.test(line.charAt(at + 1))))) {
      if (line.charAt(++at) !== '\n') word = (word ?? '') + line.charAt(at);
    } else if (sign === quote || (quote === undefined && /["']/.test(sign))) {
      [word, quote] = [word ?? '', quote === undefined ? sign : undefined];
    } else if (quote === undefined && /[;&|<>]/.test(sign)) {
      return field.refuse(
        `no shell runs this line, so ${sign} means nothing: write [sh, -c, "…"], or put it in quotes`,
      );
    } else word = (word ?? '') + sign;
  }
  if (quote !== undefined) return field.refuse('a quote is not closed');
  return word === undefined ? words : [...words, word];
}

function healthcheckOf(check: Field): TemplateInput['healthcheck'] {
  const fields = check.fields('test', 'disable', 'interval', 'timeout', 'retries', 'start_period', 'start_interval');
  const { test } = fields;
  const [kind, ...words] = Array.isArray(test.value) ? test.texts() : ['CMD-SHELL', test.text() ?? ''];
  // To Docker 0 is the default.
  const times = given({
    intervalSeconds: fields.interval.seconds() || undefined,
    timeoutSeconds: fields.timeout.seconds() || undefined,
    retries: fields.retries.integer() || undefined,
    startPeriodSeconds: fields.start_period.seconds(),
    startIntervalSeconds: fields.start_interval.seconds() || undefined,
  });
  if (!check.isMap || fields.disable.flag() || kind === 'NONE') return undefined;
  if (!test.isThere) return check.refuse("has no `test`, and Berth does not run an image's own check: write it here");
  if ((kind !== 'CMD' && kind !== 'CMD-SHELL') || words.length === 0) {
    return test.refuse('expected a line for a shell, or a list of CMD or CMD-SHELL and a command');
  }
  return { command: kind === 'CMD' ? words : ['/bin/sh', '-c', words.join(' ')], ...times };
}
