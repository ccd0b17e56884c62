import * as z from 'zod/mini';
import { nodeId, serviceIdOrNone, taskId } from '../ids.ts';
import { flag, integer, listOf, objectOf, oneOf, quantity, text } from '../schema.ts';
import { BOUNDS } from '../settings/settings.ts';
import { addressText } from './address.ts';
import { MAX_PORT, PROTOCOLS } from './ports.ts';
import { resourcesSchema } from './resources.ts';

/** The maximum length of a payload. It is small, because every write of the task is billed by size. */
const PAYLOAD_LENGTH = 2048;

/** A port that a task claims on an address of its node. */
const portSchema = objectOf({
  /** `0.0.0.0` and `::` claim the port on every address of the node. */
  ip: addressText,
  /** A task may claim 0 like any other number, as in Nomad. A node cannot reserve it. */
  value: integer(0, MAX_PORT),
  /** Default: the port is claimed for every protocol. */
  protocol: z.optional(oneOf(PROTOCOLS)),
  label: z._default(text(0, 63), ''),
  /** The claim is accepted even if another task holds the port (hashicorp/nomad#23956). Default false. */
  ignoreCollision: z._default(flag, false),
});

/** The ways to claim a volume. A single-writer claim excludes every other claim on that volume on its node. */
const VOLUME_MODES = ['single-writer', 'multi-writer', 'reader-only'] as const;

const volumeSchema = objectOf({
  source: text(1, BOUNDS.idLength),
  mode: oneOf(VOLUME_MODES),
  /** `pool`: the claim also counts against claims with this scope on the pool's other nodes. Default `node`. */
  scope: z.optional(oneOf(['node', 'pool'])),
});

const volumesSchema = listOf(volumeSchema, BOUNDS.volumesPerTask).check(
  z.refine(
    (volumes) => {
      const pooled = volumes.filter(({ scope }) => scope === 'pool').map(({ source }) => source);
      const mixed = volumes.some(({ scope, source }) => scope !== 'pool' && pooled.includes(source));
      return !mixed && pooled.length <= BOUNDS.poolVolumesPerTask;
    },
    {
      error: `at most ${BOUNDS.poolVolumesPerTask} volumes with the scope "pool" are expected, and no volume with both scopes`,
      when: ({ issues }) => issues.length === 0,
    },
  ),
);

/** The fields that identify a task and its slot: `service#slot`, or `service@node` for a global service. */
export const taskIdentityFields = {
  taskId,
  /** Empty for a task that belongs to no service, but is attached to its node. */
  serviceId: serviceIdOrNone,
  /** Omitted for a global service, which has one task per node. */
  slot: z.optional(integer(0, Number.MAX_SAFE_INTEGER)),
  nodeId,
};

export const placementSchema = objectOf({
  ...taskIdentityFields,
  /** `cpu` in thousandths of a core, `memory` and `disk` in MiB, others as the user names them. Default: nothing. */
  resources: z._default(resourcesSchema(BOUNDS.resourcesPerTask), {}),
  ports: z._default(listOf(portSchema, BOUNDS.portsPerTask), []),
  /** Ids of cores for this task alone. */
  cores: z._default(listOf(integer(0, 65_535), BOUNDS.coresPerTask), []),
  /** Ids of devices for this task alone. */
  devices: z._default(listOf(text(1, BOUNDS.idLength), BOUNDS.devicesPerTask), []),
  volumes: z._default(volumesSchema, []),
  /** Number of the job's run that the task belongs to. Default 0. */
  jobIteration: z._default(quantity, 0),
  /** True for a daemon: it may be placed on an eligible node that is draining. Default false. */
  toleratesDrain: z.optional(flag),
  /**
   * Tells the agent what to run, such as a command line or the address of a specification. Berth does not read it. At most
   * 2,048 characters, and no secret: every agent and worker of the pool can read it.
   */
  payload: z.optional(text(0, PAYLOAD_LENGTH)),
});

/** A checked placement, with every default filled in. */
export type Placement = z.output<typeof placementSchema>;
