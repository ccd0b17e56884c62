import { constants } from 'node:os';
import { expect, it } from 'vitest';
import type { SessionMember } from '../pids.ts';
import { planExtension } from './stop-order.ts';

// In `chain`, each process is the parent of the next. One without a state got the signal at once, or started after the stop.
it.each([
  { chain: 'python job:spared ffmpeg', suspended: 'python', signalled: 'job ffmpeg' },
  { chain: 'python job:spared ffmpeg:spared', suspended: 'python', signalled: 'job ffmpeg' },
  { chain: 'make bash:spared server:spared', suspended: 'make', signalled: 'bash server' },
  { chain: 'make uv:spared worker:spared job:spared', suspended: 'make uv worker', signalled: 'job' },
  { chain: 'python make:spared gcc:spared as:spared', suspended: 'python', signalled: 'make gcc as' },
  { chain: 'honcho celery:spared celery:spared', suspended: 'honcho celery', signalled: 'celery' },
  { chain: 'worker:orphan job:spared', suspended: 'worker', signalled: 'job' },
  { chain: 'server:recent-orphan job:spared', suspended: '', signalled: 'job' },
  { chain: 'server:orphan cleanup', suspended: '', signalled: '' },
])('the end of the grace period of $chain suspends $suspended and signals $signalled', ({ chain, ...expected }) => {
  const members = chain.split(' ').map((word, index) => {
    const [name = '', state = ''] = word.split(':');
    return { pid: index + 2, parent: index + 1, group: 1, session: 1, name, program: name, state };
  });
  const inState = (wanted: string) => members.filter(({ state }) => state.includes(wanted));
  const namesOf = (list: readonly SessionMember[]) => list.map(({ name }) => name).join(' ');
  const { toSuspend, toSignal } = planExtension({
    members,
    signal: constants.signals.SIGTERM,
    spared: inState('spared'),
    orphans: inState('orphan'),
    recentOrphans: inState('recent'),
  });
  expect({ suspended: namesOf(toSuspend), signalled: namesOf(toSignal) }).toEqual(expected);
});
