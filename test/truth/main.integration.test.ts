import { expect, it } from 'vitest';
import { shell } from '../architecture/fixture.ts';
import { ROOT } from '../architecture/repository.ts';

/** Runs `npm run truth` on a machine that has Node and nothing else. */
async function truth(args: string) {
  const { output, status } = await shell(
    `PATH=/nowhere "${process.execPath}" --import tsx test/truth/main.ts ${args}`,
    ROOT,
  );
  return { output, status };
}

it('npm run truth leaves out a part whose tools are missing, names them, and fails if nothing else ran', async () => {
  const { output, status } = await truth('filters kubernetes');
  expect(output).toContain('no kube-apiserver (or micromamba');
  expect(output).toMatch(/^filters .* \d+ +- +- +- +left out: this machine has no JDK 17 or later, no Maven$/m);
  expect(output.trimEnd()).toMatch(/\n0 passed, 1 failed$/);
  expect(status).toBe(1);
});
