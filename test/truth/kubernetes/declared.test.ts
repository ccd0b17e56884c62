import { expect, it } from 'vitest';
import { differingByVersion } from './declared.ts';

const SINCE_1_37 = [
  ['creating a node', 'with an owner without a uid'],
  ['a merge patch of a node', 'that changes the provider id'],
  ['updating a node', 'without its provider id'],
] as const;

it.each(SINCE_1_37)('%s %s may be answered otherwise only by Kubernetes 1.37 and later', (theme, request) => {
  const versions = ['', '1.34.3', '1.36.0', '1.37.3', '1.38'];
  const differing = versions.filter((version) => differingByVersion(theme, version).includes(request));
  expect(differing).toEqual(['1.37.3', '1.38']);
});
