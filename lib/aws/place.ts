/** The SDK's types accept missing keys, but no undefined values. */
export interface AwsPlace {
  region?: string;
  profile?: string;
  credentials?: { accessKeyId: string; secretAccessKey: string; sessionToken?: string };
}

type Env = Readonly<Record<string, string | undefined>>;

/**
 * The region and the credentials that `env` names, as the CDK and version 2 of the AWS CLI choose them. What it leaves open
 * comes from the process. Left to itself, the SDK ignores AWS_DEFAULT_REGION and AWS_DEFAULT_PROFILE, and prefers a profile
 * to keys.
 */
export function placeOf(env: Env = process.env): AwsPlace {
  const [own, { credentials, ...inherited }] = [namedIn(env), namedIn(process.env)];
  return { ...inherited, ...(credentials && !own.profile && { credentials }), ...own };
}

function namedIn(env: Env): AwsPlace {
  const region = env.AWS_REGION || env.AWS_DEFAULT_REGION;
  const profile = env.AWS_PROFILE || env.AWS_DEFAULT_PROFILE;
  const place: AwsPlace = { ...(region && { region }), ...(profile && { profile }) };
  const {
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_SESSION_TOKEN: sessionToken,
  } = env;
  if (accessKeyId && secretAccessKey) {
    place.credentials = { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
  }
  return place;
}
