import { devNull } from 'node:os';
import { NOWHERE } from '../lib/client/local-engine.ts';
import type { AccessControl, Credentials } from '../sim/iam/access-control.ts';
import type { FunctionDefinition } from './template/functions.ts';

/** URLs of the services that every client needs. */
export interface Endpoints {
  readonly dynamodb: string;
  readonly sqs: string;
}

/** Credentials of clients, which may do everything. The simulated cluster of `npm start` checks the secret. */
export const CREDENTIALS = { accessKeyId: 'local', secretAccessKey: 'local' } as const;

/** Environment variables that point AWS clients to the engine and to the simulated EKS. */
export function clientEnvironment(
  { dynamodb, sqs, eks }: Endpoints & { readonly eks?: EksEndpoints | undefined },
  region: string,
): Record<string, string> {
  return {
    AWS_ENDPOINT_URL_DYNAMODB: dynamodb,
    AWS_ENDPOINT_URL_SQS: sqs,
    AWS_ENDPOINT_URL_EKS: eks?.eks ?? NOWHERE,
    AWS_ENDPOINT_URL_AUTO_SCALING: eks?.autoScaling ?? NOWHERE,
    AWS_ENDPOINT_URL_CLOUDFORMATION: NOWHERE,
    AWS_ENDPOINT_URL_EVENTBRIDGE: NOWHERE,
    AWS_ENDPOINT_URL_SECRETS_MANAGER: NOWHERE,
    AWS_REGION: region,
    AWS_DEFAULT_REGION: region,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    // The SDK warns about old versions of Node, in functions at every cold start.
    AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true',
  };
}

/** URLs of a simulated EKS and its Auto Scaling, and what they ask who may do what. */
export interface EksEndpoints {
  readonly eks: string;
  readonly autoScaling: string;
  /** The API server of its cluster. Clients learn it from EKS, or from a kubeconfig. */
  readonly kubernetes?: string;
  readonly access: AccessControl;
}

export interface FunctionEndpoints extends Endpoints {
  readonly eventBus: string;
  readonly eks?: EksEndpoints | undefined;
}

/** What a function gets from the engine. */
export interface FunctionSurroundings {
  readonly endpoints: FunctionEndpoints;
  readonly region: string;
  readonly credentials: Credentials;
}

/** The environment variables of a function: Lambda's, its own, and those that point AWS clients to the engine. */
export function functionEnvironment(
  definition: FunctionDefinition,
  { endpoints, region, credentials }: FunctionSurroundings,
): Record<string, string> {
  return {
    _HANDLER: definition.handler,
    AWS_EXECUTION_ENV: 'AWS_Lambda_nodejs',
    AWS_LAMBDA_FUNCTION_NAME: definition.functionName,
    AWS_LAMBDA_FUNCTION_VERSION: '$LATEST',
    AWS_LAMBDA_FUNCTION_MEMORY_SIZE: String(definition.memoryMiB),
    AWS_LAMBDA_LOG_GROUP_NAME: `/aws/lambda/${definition.functionName}`,
    AWS_LAMBDA_LOG_STREAM_NAME: 'local',
    AWS_LAMBDA_INITIALIZATION_TYPE: 'on-demand',
    LANG: 'en_US.UTF-8',
    ...definition.environment,
    ...clientEnvironment(endpoints, region),
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_SESSION_TOKEN: credentials.sessionToken,
    AWS_ENDPOINT_URL: NOWHERE,
    AWS_ENDPOINT_URL_EVENTBRIDGE: endpoints.eventBus,
    // Lambda has no AWS profiles, so the developer's must not be used here.
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
  };
}
