import { it } from 'vitest';
import { PACKAGE_ROOT } from '../../lib/installation/root.ts';
import { expectEachJobOnce } from '../package/racing-queues.ts';
import { pythonWithBoto3 } from '../support/python.ts';

it('runs each job once with three racing copies of the queue in Python, of which one is killed', async () => {
  const python = [pythonWithBoto3(), '-B'];
  await expectEachJobOnce({
    cwd: PACKAGE_ROOT,
    queue: [...python, 'examples/python/job_queue.py'],
    agent: (pool, node) => [...python, 'examples/python/agent.py', pool, node],
  });
});
