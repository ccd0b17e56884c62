import type { Image } from './api.ts';

/** References to images, such as `registry:5000/shop:1` and `shop@sha256:…`. */

/** Without tag and digest, in the short form in which Docker lists it. */
function repositoryOf(reference: string): string {
  return reference
    .replace(/@.*/, '')
    .replace(/:[^:/]*$/, '')
    .replace(/^(index\.)?docker\.io\//, '')
    .replace(/^library\/(?=[^/]*$)/, '');
}

export function digestIn(reference: string): string | undefined {
  return /@(sha256:[0-9a-f]{64})$/.exec(reference)?.[1];
}

/** `reference` with `digest` in place of its tag. */
export function withDigest(reference: string, digest: string): string {
  return `${reference.replace(/@.*/, '').replace(/:[^:/]*$/, '')}@${digest}`;
}

/** The form in which Docker lists `reference` among the tags of an image. */
export function listedTagOf(reference: string): string {
  return `${repositoryOf(reference)}:${/:([^:/]*)$/.exec(reference.replace(/@.*/, ''))?.[1] ?? 'latest'}`;
}

/**
 * The digest under which the registry has served `reference`. An image can have several, such as that of one platform or of
 * an earlier list of platforms, so the one that the pull has printed goes first.
 */
export function pulledDigestOf(reference: string, { RepoDigests }: Image, printed: string): string | undefined {
  const own = RepoDigests?.filter((one) => repositoryOf(one) === repositoryOf(reference)) ?? [];
  const digests = own.flatMap((one) => digestIn(one) ?? []);
  return digests.find((digest) => printed.includes(digest)) ?? digests[0];
}
