import { setTimeout as sleep } from 'node:timers/promises';
import { Logger } from '@aws-lambda-powertools/logger';
import { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { EKSClient } from '@aws-sdk/client-eks';
import type { CloudFormationCustomResourceEvent, Context } from 'aws-lambda';
import * as z from 'zod/mini';
import { limitedClient } from '../../lib/aws/requests.ts';
import { parsed } from '../../lib/schema.ts';
import { runAndRespond } from '../answer.ts';
import { NodegroupApi } from './groups.ts';
import { createSizes, removeScaleInProtection, type SizesPorts, updateSizes } from './resource.ts';

/** The time reserved before the Lambda timeout: 20 seconds for an SDK back-off, 10 for the response, and a margin. */
const RESERVE_MS = 45_000;

const logger = new Logger({ serviceName: 'nodegroup-sizes' });
const clients = {
  eks: limitedClient(EKSClient, { maxAttempts: 8 }),
  autoScaling: limitedClient(AutoScalingClient, { maxAttempts: 8 }),
};

/** CloudFormation turns numbers into strings. */
const propertiesSchema = z.object({
  ClusterName: z.string(),
  NodegroupName: z.string(),
  MinSize: z.coerce.number(),
  MaxSize: z.coerce.number(),
  DesiredSize: z.coerce.number(),
});

/** Sets the sizes of a node group of `addNodegroup`, or prepares its deletion, and tells CloudFormation the outcome. */
export function handler(event: CloudFormationCustomResourceEvent, context: Context): Promise<void> {
  logger.addContext(context);
  // Do not log the event: anyone with its presigned ResponseURL can respond to CloudFormation.
  const logFields = { request: event.RequestType, resource: event.LogicalResourceId };
  const signal = AbortSignal.timeout(Math.max(0, context.getRemainingTimeInMillis() - RESERVE_MS));
  let awaited = 'a response from AWS';
  const pause: SizesPorts['pause'] = async (what, seconds) => {
    if (what !== awaited) logger.info(`waiting for ${what}`, logFields);
    awaited = what;
    await sleep(seconds * 1000, undefined, { signal });
  };
  const change = async (): Promise<Record<string, string>> => {
    try {
      const given = parsed(propertiesSchema, event.ResourceProperties, 'the sizes');
      const group = { name: given.NodegroupName, min: given.MinSize, max: given.MaxSize, start: given.DesiredSize };
      const groups = new NodegroupApi(clients, given.ClusterName, signal);
      const ports: SizesPorts = { groups, pause, warn: (message) => logger.warn(message, logFields) };
      if (event.RequestType === 'Create') await createSizes(ports, group);
      else if (event.RequestType === 'Update') await updateSizes(ports, group, event.PhysicalResourceId);
      else await removeScaleInProtection(ports, event.PhysicalResourceId);
      logger.info('the resource was changed', logFields);
      return {};
    } catch (cause) {
      const error = signal.aborted ? new Error(`the time ran out while waiting for ${awaited}`, { cause }) : cause;
      logger.error('the resource could not be changed', { ...logFields, error });
      throw error;
    }
  };
  // The physical id is the node group's name, so that a replaced group gets a Delete request before EKS deletes it.
  return runAndRespond(event, change, event.ResourceProperties.NodegroupName);
}
