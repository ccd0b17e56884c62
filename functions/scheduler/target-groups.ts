import { awsError } from '../../lib/aws/call-errors.ts';
import { limitedClient, requestHandler } from '../../lib/aws/requests.ts';
import { configOf, type Env } from '../../lib/client/connection.ts';
import type { CallError } from '../../lib/errors.ts';
import type { SeenGroup, TargetGroups, TargetId } from '../../lib/scheduler/targets/ports.ts';
import { clip } from '../../lib/schema.ts';
import { TARGET_GROUP_TAG_ENV, TARGET_GROUPS_ENV } from '../../lib/settings/scheduler.ts';

/**
 * A short timeout for Elastic Load Balancing calls, which block the service's next evaluation. A timer retries them.
 */
const REQUEST_TIMEOUTS = { ...requestHandler, requestTimeout: 2_000 } as const;
/** How long the tags of a group are remembered. */
const TAG_CACHE_MS = 30_000;
const REASON_LENGTH = 160;
/** AWS gives this reason both for a group without a load balancer, and for a zone that the load balancer does not serve. */
const NOT_IN_USE = 'Target.NotInUse';

async function connect(env: Env) {
  const sdk = await import('./load-balancing-sdk.ts');
  const config = { ...configOf(env, env.AWS_ENDPOINT_URL_ELASTIC_LOAD_BALANCING_V2), maxAttempts: 1 };
  return { sdk, client: limitedClient(sdk.ElasticLoadBalancingV2Client, config, REQUEST_TIMEOUTS) };
}

type SdkAndClient = Awaited<ReturnType<typeof connect>>;

type Warn = (message: string, fields: object) => void;

/**
 * Caches `hasTag`. If an existing target group's tags cannot be read, it counts as tagged, so that no rollout fails for
 * that. IAM still enforces the tag.
 */
function tagChecker(hasTag: (arn: string) => Promise<boolean>, warn: Warn): (arn: string) => Promise<boolean> {
  const known = new Map<string, { readonly until: number; readonly answer: Promise<boolean> }>();
  return (arn) => {
    const last = known.get(arn);
    if (last && Date.now() < last.until) return last.answer;
    const answer = hasTag(arn).catch((error: CallError) => {
      warn('the tags of a target group cannot be read', { arn, error });
      return !/^(TargetGroupNotFound|ValidationError)/.test(error.code);
    });
    known.set(arn, { until: Date.now() + TAG_CACHE_MS, answer });
    return answer;
  };
}

/** The target groups that `env` allows. The SDK's client is loaded by the first call. */
export function targetGroupsOf(env: Env, warn: Warn = () => undefined): TargetGroups {
  let connected: Promise<SdkAndClient> | undefined;
  /** The type of a group never changes. */
  const types = new Map<string, string>();
  const call = async <T>(request: (connected: SdkAndClient) => Promise<T>): Promise<T> => {
    connected ??= connect(env);
    return connected.then(request).catch((error: unknown) => Promise.reject(awsError(error)));
  };
  const change =
    (command: 'RegisterTargetsCommand' | 'DeregisterTargetsCommand') =>
    async (TargetGroupArn: string, targets: readonly TargetId[]): Promise<void> => {
      const Targets = targets.map(({ id, port }) => ({ Id: id, Port: port }));
      await call(({ sdk, client }) => client.send(new sdk[command]({ TargetGroupArn, Targets }) as never));
    };
  const describe = async ({ sdk, client }: SdkAndClient, arn: string): Promise<SeenGroup> => {
    const answer = await client.send(new sdk.DescribeTargetHealthCommand({ TargetGroupArn: arn }));
    const described = answer.TargetHealthDescriptions ?? [];
    let isDetached = false;
    if (!types.has(arn) || described.some(({ TargetHealth }) => TargetHealth?.Reason === NOT_IN_USE)) {
      const { TargetGroups } = await client.send(new sdk.DescribeTargetGroupsCommand({ TargetGroupArns: [arn] }));
      types.set(arn, TargetGroups?.[0]?.TargetType ?? 'instance');
      isDetached = !TargetGroups?.[0]?.LoadBalancerArns?.length;
    }
    const targets = described.flatMap(({ Target, TargetHealth = {} }) => {
      const { State: state = 'initial', Reason, Description } = TargetHealth;
      if (Target?.Id === undefined || Target.Port === undefined || Reason === 'Target.NotRegistered') return [];
      const isUnchecked = Reason === 'Target.HealthCheckDisabled' || (Reason === NOT_IN_USE && isDetached);
      const reason = Description && clip(Description, REASON_LENGTH);
      return { id: Target.Id, port: Target.Port, state, reason, isUnchecked };
    });
    return { type: types.get(arn) as string, targets };
  };
  const tag = env[TARGET_GROUP_TAG_ENV];
  const hasTag = async (arn: string): Promise<boolean> => {
    const answer = await call(({ sdk, client }) => client.send(new sdk.DescribeTagsCommand({ ResourceArns: [arn] })));
    return answer.TagDescriptions?.[0]?.Tags?.some(({ Key, Value }) => Key === tag && Value === 'true') ?? false;
  };
  return {
    ...(tag && { isTagged: tagChecker(hasTag, warn) }),
    allowed: env[TARGET_GROUPS_ENV]?.split(',') ?? [],
    describe: (arn) =>
      call((both) =>
        describe(both, arn).catch((error: unknown) =>
          error instanceof both.sdk.TargetGroupNotFoundException ? undefined : Promise.reject(error),
        ),
      ),
    register: change('RegisterTargetsCommand'),
    deregister: change('DeregisterTargetsCommand'),
  };
}
