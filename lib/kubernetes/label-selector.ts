import * as z from 'zod/mini';
import type { Requirement } from '../node-scaler/state/observation.ts';
import { list, shape, stringMap, text } from './fields.ts';

export const labelSelector = z.nullish(
  shape({ matchLabels: stringMap, matchExpressions: list(shape({ key: text, operator: text, values: list(text) })) }),
);

export function toRequirements(selector: z.output<typeof labelSelector>): Requirement[] {
  return [
    ...Object.entries(selector?.matchLabels ?? {}).map(([key, value]) => ({ key, operator: 'In', values: [value] })),
    ...(selector?.matchExpressions ?? []).map((one) => ({ ...one, values: one.values ?? [] })),
  ];
}
