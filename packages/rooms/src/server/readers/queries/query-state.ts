import type { View } from '../../admission/views.ts';
import type { RowChange } from './answer.ts';
import type { ResetCause } from './query-sender.ts';

/**
 * The life cycle of a `LiveQuery`. Most changes take no step, and a server has thousands of these, so it is no actor.
 *
 * - starting: it has no answer yet, or no longer. Then 'scanning'.
 * - asleep: it has a view, was resumed, and has not asked for its user. The first change leads to 'waking'.
 * - waking: it keeps the changes until it has its view. Then 'scanning'.
 * - doubting: it waits for the view that follows a recheck. Then 'scanning'.
 * - scanning: the answer works. Then 'idle'.
 * - idle: changes are passed on. One that leaves work leads to 'scanning'.
 *
 * A recheck leads from the last two to 'doubting'. If the answer persists (persistence.ts), that waits for the end of its pass.
 * A change that the user cannot pay for (change-price.ts) leads there at once.
 */
export type QueryState =
  | { readonly phase: 'starting'; readonly after?: number | undefined; readonly cause?: ResetCause }
  | { readonly phase: 'waking'; readonly changes: RowChange[]; bytes: number }
  | { readonly phase: 'scanning' | 'idle'; readonly view: View }
  | { readonly phase: 'asleep' | 'doubting' | 'ended' };
