import type { OutsideCall } from './api.ts';
import type { DraftRefused, MutationRun } from './draft.ts';

/** A call of a mutation in a database, as a room server makes it. */
export interface GuardedOutsideCall<Args> extends OutsideCall<Args> {
  /**
   * Refuses the call if its function has called `refuse(…)` without `return`. It may repeat `run`, which has to undo the
   * previous run first. A server of an earlier version of this package does not pass it.
   */
  guarded?<T extends object>(run: MutationRun<T>): Promise<T | DraftRefused>;
}
