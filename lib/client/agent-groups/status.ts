import * as z from 'zod/mini';

/** `status.demand` of an agent group, which lib/node-scaler/state/demand.ts describes. */
export const demandSchema = z.object({
  pool: z.string(),
  nodes: z.number(),
  blocked: z.array(
    z.object({
      serviceId: z.string(),
      slots: z.number(),
      outcome: z.string(),
      reason: z.optional(z.string()),
      isPinned: z.optional(z.boolean()),
    }),
  ),
  kept: z.array(z.object({ node: z.string(), reason: z.string(), needsUpgrade: z.optional(z.boolean()) })),
});

/** The parts of an agent group's status that say what it does for services. */
export const groupStatusSchema = z.object({
  observedGeneration: z.optional(z.number()),
  demand: z.optional(demandSchema),
  nodes: z.optional(z.object({ active: z.number(), pending: z.number() })),
  conditions: z.array(z.object({ type: z.string(), status: z.string(), reason: z.string() })),
});
export type GroupStatus = z.output<typeof groupStatusSchema>;
