import type { Image } from './api.ts';

/** References to images, such as `registry:5000/shop:1` and `shop@sha256:…`. */

/** Returns an image's repository without tag or digest, in the short form that `docker images` shows. */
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
 * Returns the registry digest of a pulled image. An image can have several, such as those of a manifest and of a manifest
 * list, so the one in the pull's output is preferred.
 */
export function pulledDigestOf(reference: string, { RepoDigests }: Image, printed: string): string | undefined {
  const own = RepoDigests?.filter((one) => repositoryOf(one) === repositoryOf(reference)) ?? [];
  const digests = own.flatMap((one) => digestIn(one) ?? []);
  return digests.find((digest) => printed.includes(digest)) ?? digests[0];
}
