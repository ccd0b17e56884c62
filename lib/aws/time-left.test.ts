import { expect, it, vi } from 'vitest';
import { timeLeft } from './time-left.ts';

it('lets many requests listen to its signal without a warning in the log', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const { signal } = timeLeft({ getRemainingTimeInMillis: () => 5_000 }, { abortMs: 100, reserveMs: 200 });
  for (let request = 0; request < 50; request++) signal.addEventListener('abort', () => request);
  const warnings = warn.mock.calls.length;
  warn.mockRestore();
  expect(warnings).toBe(0);
});
