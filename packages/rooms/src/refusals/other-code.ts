/**
 * Learns which code makes refusals outside of any call, as an HTTP route may. Without that knowledge, a steady stream of
 * them would keep every asynchronous call in doubt. A refusal that is made while no call is open belongs to none, and the
 * same stack trace later means the same code.
 */
import { callers } from '@odradek/client/callers';
import { claimants, screenStrays } from './ledger.ts';

/** Beyond this number, the oldest stack trace is forgotten. */
const STACKS_MAX = 256;

/** From now on each refusal that no call claims costs a stack trace, so this waits until doubt has held up a call. */
export function learnOtherCode(): void {
  const known = new Set<string>();
  screenStrays(() => {
    const stack = callers()
      ?.map(({ place }) => place)
      .join('\n');
    if (stack === undefined) return false;
    if (claimants().size === 0) known.add(stack);
    if (known.size > STACKS_MAX) known.delete(known.values().next().value!);
    return known.has(stack);
  });
}
