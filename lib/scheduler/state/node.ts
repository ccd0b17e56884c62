import type { Account } from '../../model/account.ts';
import type { Profile } from '../../model/profile.ts';

/** A node of a snapshot. */
export type SchedulerNode = Omit<Account, 'taken'> &
  Pick<Profile, 'labels' | 'addresses'> & {
    /** True if `status` is that of its container runtime (`withRuntimeStatus`). */
    readonly hasSilentRuntime?: boolean;
  };
