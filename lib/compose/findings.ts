import { oneLine } from '../schema.ts';

/** One of the files that are read together. */
export interface SourceFile {
  readonly name: string;
  /** Its position among them, from 0. */
  readonly order: number;
  lineOf(path: string): number;
}

interface Finding {
  readonly file: SourceFile;
  readonly path: string;
  readonly message: string;
}

/** Most problems or warnings that are listed. */
export const LISTED = 200;

/** The problems or the warnings of a reading. A small file can have millions, so only those that are listed are kept. */
export class Findings {
  readonly #kept = new Map<string, Finding>();
  #hasMore = false;

  /** True once a finding was left out. */
  get hasMore(): boolean {
    return this.#hasMore;
  }

  add(finding: Finding): void {
    const key = `${finding.file.order} ${finding.path} ${finding.message}`;
    if (this.#kept.size < LISTED) this.#kept.set(key, finding);
    else if (!this.#kept.has(key)) this.#hasMore = true;
  }

  /** Lines such as `compose.yaml:7: services.web.build: is ignored: …`, in the order of the files. */
  lines(): string[] {
    const lines = [...this.#kept.values()]
      .map((finding) => ({ ...finding, line: finding.file.lineOf(finding.path) }))
      .sort((a, b) => a.file.order - b.file.order || a.line - b.line)
      .map(({ file, line, path, message }) => oneLine(`${file.name}:${line}: ${path && `${path}: `}${message}`, 1_000));
    return this.#hasMore ? [...lines, `and more: only the first ${LISTED} are listed`] : lines;
  }
}
