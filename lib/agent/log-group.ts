import type { CloudWatchLogsClient } from '@aws-sdk/client-cloudwatch-logs';
import { placeOf } from '../aws/place.ts';
import { streamNameOf } from '../model/log-lines.ts';
import { slotNameOf } from '../model/task.ts';
import { waitAtMost } from './bell.ts';
import type { Launch } from './drivers/driver.ts';
import { AGENT, type AgentOptions } from './options.ts';
import { reasonOf } from './problems.ts';

/**
 * Errors of CreateLogStream that can be ignored. Both show that CloudWatch is reachable, and Docker retries a throttled
 * request itself.
 */
const IGNORABLE_ERRORS = /^(ResourceAlreadyExists|Throttling)/;

/**
 * Has Docker send the output of containers to a log group of CloudWatch.
 *
 * In its non-blocking mode, Docker's driver never fails a start. But while it cannot create a container's log stream, its queue
 * fills, and a container with a full queue cannot end (https://github.com/moby/moby/issues/53143). So the agent creates the
 * stream first, and if that fails, the container logs to a file on the node.
 */
export class LogGroup {
  readonly #options: AgentOptions;
  readonly #name: string;
  #client: CloudWatchLogsClient | undefined;
  /**
   * After a failure, CloudWatch is not called before this `performance.now` time, so that an outage does not delay every
   * start.
   */
  #backoffUntil = 0;

  constructor(name: string, options: AgentOptions) {
    this.#name = name;
    this.#options = options;
  }

  /**
   * Returns `launch` with the `awslogs` driver configured, unless it is a process or sets its own `logging`. After an error,
   * it warns and returns `launch` unchanged.
   */
  async withLogging(launch: Launch): Promise<Launch> {
    const { task, template } = launch;
    if (template.driver !== 'container' || template.logging) return launch;
    const { logs, warn, log } = this.#options;
    const stream = streamNameOf({ ...task, slot: slotNameOf(task) });
    try {
      const options = {
        'awslogs-region': await this.#createStream(stream),
        'awslogs-group': this.#name,
        'awslogs-stream': stream,
        ...(logs?.endpoint && { 'awslogs-endpoint': logs.endpoint }),
        mode: 'non-blocking',
        'max-buffer-size': `${AGENT.logBytes}`,
        // Docker keeps a copy on the node, from which the agent reads the last lines.
        'cache-max-size': `${AGENT.logBytes}`,
        'cache-max-file': '2',
      };
      return { ...launch, template: { ...template, logging: { driver: 'awslogs', options } } };
    } catch (error) {
      (warn ?? log)(
        `the logs of ${task.slotKey} stay on this node, and are not sent to ${this.#name}: ${reasonOf(error)}`,
      );
      return launch;
    }
  }

  /**
   * Creates the log stream, and returns its region. Without a region, Docker would ask the instance metadata service, and
   * fail the start if that does not respond.
   */
  async #createStream(logStreamName: string): Promise<string> {
    if (performance.now() < this.#backoffUntil) throw new Error('a request to CloudWatch Logs has just failed');
    const { CloudWatchLogsClient, CreateLogStreamCommand } = await import('@aws-sdk/client-cloudwatch-logs');
    this.#client ??= new CloudWatchLogsClient({ ...(this.#options.logs ?? placeOf()) });
    const client = this.#client;
    const ended = new AbortController();
    const create = async (): Promise<string> => {
      const command = new CreateLogStreamCommand({ logGroupName: this.#name, logStreamName });
      await client.send(command, { abortSignal: ended.signal }).catch((error: Error) => {
        if (!IGNORABLE_ERRORS.test(error.name)) throw error;
      });
      return client.config.region();
    };
    try {
      const region = await waitAtMost(AGENT.logStreamMs, create());
      if (region === undefined) throw new Error('CloudWatch Logs is not responding');
      return region;
    } catch (error) {
      this.#backoffUntil = performance.now() + AGENT.logStreamBackoffMs;
      throw error;
    } finally {
      ended.abort();
    }
  }

  close(): void {
    this.#client?.destroy();
  }
}
