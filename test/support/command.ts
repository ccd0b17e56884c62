import type { Io } from '../../lib/cli/frame/io.ts';
import { run } from '../../lib/cli/program.ts';

/** Runs `berth` with these words in this process. */
export function berthCommand(env: Io['env'], words: readonly string[], input = '', terminal?: NodeJS.WritableStream) {
  return berthCommandWith({ env, terminal }, words, input);
}

/** The same with further parts of a process, such as its clock. */
export async function berthCommandWith(io: Omit<Io, 'out' | 'err' | 'input'>, words: readonly string[], input = '') {
  let [out, err] = ['', ''];
  const status = await run(words, {
    out: (text) => {
      out += text;
    },
    err: (text) => {
      err += text;
    },
    input: (async function* () {
      yield Buffer.from(input);
    })(),
    ...io,
  });
  return { status, out, err };
}
