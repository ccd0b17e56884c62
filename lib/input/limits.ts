import { PLATFORM } from '../settings/settings.ts';

/** The limits of every file that Berth reads. The manual lists them, and a test holds it to this file. */

const KIB = 1024;
const MIB = 1024 * KIB;

export const INPUT_LIMITS = {
  /** Levels of objects and lists, some ten times as many as any Kubernetes object has. */
  depth: 200,
  /** Documents of one file; the entries of a list of plans or nodes count. */
  documents: 500_000,
  /** YAML takes ten times as long to read as JSON. */
  yamlBytes: 8 * MIB,
  /** Words, signs, indentations and line ends. The parser keeps some hundred bytes for each. */
  yamlTokens: 1_000_000,
  /** Characters and values that aliases add. A few lines of aliases of aliases stand for gigabytes. */
  aliasedSize: 8 * MIB,
  /** Kubernetes objects of one file; each is validated and gets a timetable. */
  objects: 1_000,
  traceBytes: 128 * MIB,
  traceLineBytes: 64 * KIB,
  /** A replay of more would take over an hour. */
  traceNodes: 20_000,
  traceTasks: 200_000,
} as const;

/** How one kind of file is read. */
export interface FileKind {
  /** One of its documents, for messages: `a plan`. */
  readonly what: string;
  /** Most bytes of the file. */
  readonly bytes: number;
  /** Most bytes of one document, as JSON without blanks. Default: those of the file. */
  readonly each?: number;
  /** Most tokens of the file, if it is YAML. Default: `INPUT_LIMITS.yamlTokens`. */
  readonly tokens?: number;
  /** True if a list at the top stands for its entries. */
  readonly lists?: true;
  /**
   * - `berth`: YAML 1.2, whose values are those of JSON. What begins as JSON has to be JSON.
   * - `manifest`: as kubectl reads it. `yes` is true, `010` is 8, and `<<` overrides the fields before it.
   * - `kubeconfig`: `<<` as in a manifest, values as in YAML 1.2, so that a context may be called `no`.
   * - `compose`: YAML 1.2, but a number that would lose its spelling, such as `1.10` or `0440`, is a text. A
   *   value with `!reset` or `!override` is `Tagged`.
   */
  readonly dialect: 'berth' | 'manifest' | 'kubeconfig' | 'compose';
}

export const FILE_KINDS = {
  plans: { what: 'a plan', bytes: 64 * MIB, each: PLATFORM.messageBytes, lists: true, dialect: 'berth' },
  nodes: { what: 'a node', bytes: 64 * MIB, each: 256 * KIB, lists: true, dialect: 'berth' },
  settings: { what: 'settings', bytes: 400 * KIB, dialect: 'berth' },
  manifests: { what: 'Kubernetes objects', bytes: 2 * MIB, dialect: 'manifest' },
  kubeconfig: { what: 'a kubeconfig', bytes: 8 * MIB, dialect: 'kubeconfig' },
  compose: { what: 'a Compose file', bytes: MIB, tokens: 300_000, dialect: 'compose' },
} as const satisfies Record<string, FileKind>;
