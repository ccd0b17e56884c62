import type { Definition } from '../../model/definition.ts';
import { oneLine } from '../../schema.ts';
import { ServiceChangeError } from '../stored/definitions.ts';
import type { Step } from './step.ts';

/** Keeps one application from replacing another whose folder has the same name. */

export interface StackSource {
  /** The name of the Compose file, without its folder, which differs between checkouts. */
  readonly file?: string | undefined;
  /** True if nobody has chosen the name of the stack. */
  readonly isNamedByFolder: boolean;
}

/**
 * `left` are the stack's other services, and `prunedImages` their images if they are to be pruned. Throws ServiceChangeError
 * if both the file and an image's repository differ.
 */
export function checkStackSource(
  source: StackSource | undefined,
  steps: readonly Step[],
  left: readonly Definition[],
  prunedImages: readonly string[] = [],
): string[] {
  if (!source?.isNamedByFolder) return [];
  const { file } = source;
  const isOther = (one: Definition | undefined): boolean =>
    !!file && !!one?.file && !one.removed && stemOf(one.file) !== stemOf(file);
  const stack = steps[0]?.service.stack;
  const subject = `stack ${stack} is named after its folder`;
  const advice = `If this is another application, give it its own name with --stack NAME. If it is the same one, add --stack ${stack}`;
  const fileText = (one: Definition): string => oneLine(`was applied from ${one.file}, not ${file}`, 600);
  const replaced = steps.filter(changesRepository);
  const taken = replaced.find(({ before }) => isOther(before));
  if (taken?.before) {
    throw new ServiceChangeError(
      `nothing was applied: ${subject}, and ${fileText(taken.before)}; ${imageText(taken)}. ${advice}`,
    );
  }
  const repositories = steps.map(({ service }) => repositoryOf(service.template.image ?? ''));
  const isAllNew = steps.every(({ change }) => change.action === 'create');
  const lost =
    isAllNew && prunedImages.some((image) => !repositories.includes(repositoryOf(image))) && left.find(isOther);
  if (lost) {
    throw new ServiceChangeError(
      `nothing was applied: ${subject}, and ${fileText(lost)}; --prune would remove all its services. ${advice}`,
    );
  }
  const changed = steps.filter(({ change }) => change.action !== 'unchanged');
  const other = changed.length > 0 && [...changed.map(({ before }) => before), ...left].find(isOther);
  const doubt = other ? fileText(other) : replaced[0] && imageText(replaced[0]);
  return doubt ? [`${subject}, and ${doubt}. ${advice}`] : [];
}

/** Service `c` of stack `a_b` has the same name as service `b_c` of stack `a`. */
export function takeoverWarnings(steps: readonly Step[]): string[] {
  return steps.flatMap(({ before, service: { serviceId, stack } }) =>
    stack && before?.stack && !before.removed && before.stack !== stack
      ? `stack ${stack} replaces service ${serviceId} of stack ${before.stack}. To keep both, rename one of them and apply both stacks again`
      : [],
  );
}

/** The default names of a Compose file all stand for the same one. */
function stemOf(file: string): string {
  return file.toLowerCase().replace(/^docker-(?=compose\.)|\.ya?ml$/g, '');
}

function changesRepository({ imageBefore, service: { template } }: Step): boolean {
  return !!imageBefore && !!template.image && repositoryOf(imageBefore) !== repositoryOf(template.image);
}

function repositoryOf(image: string): string {
  return image.replace(/(:[^:/@]*)?(@.*)?$/, '').replace(/^((index\.)?docker\.io\/)?(library\/)?/, '');
}

function imageText({ imageBefore, service }: Step): string {
  return `this file changes the image of ${service.serviceId} from ${imageBefore} to ${service.template.image}`;
}
