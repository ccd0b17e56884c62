import { parseAllDocuments } from 'yaml';

/**
 * The objects of a text with several YAML documents. It has a file of its own so that it can be loaded late: in the
 * bundled command, `import('yaml')` has no named exports.
 */
export function objectsIn(text: string): unknown[] {
  return parseAllDocuments(text).map((document) => document.toJS());
}

interface Named {
  readonly metadata: { readonly name: string };
  readonly roleRef?: { readonly name: string };
}

/** The permissions under the names that `addNodegroup` gives them, so that removing one set leaves the other in place. */
export function withOwnNames(objects: readonly unknown[]): unknown[] {
  const renamed = <T extends { readonly name: string }>(one: T): T => ({ ...one, name: `${one.name}-cdk` });
  return (objects as readonly Named[]).map(({ metadata, roleRef, ...rest }) => ({
    ...rest,
    metadata: renamed(metadata),
    ...(roleRef && { roleRef: renamed(roleRef) }),
  }));
}
