/**
 * Takes the turn for a row or a room from a write whose rule or mutation keeps others waiting. If that answers after all,
 * the write is decided again. It then keeps its turn, because otherwise faster writes would starve it.
 */
import type { Changes } from '../../waiting.ts';
import type { Pending } from './pending.ts';

const CHECK_MS = 50;
/** A write that has failed before loses its turn at the first check. */
const CHECKS_MAX = 10;
/** A slow rule may outlast a few timeouts. After so many the write counts as stuck again. */
const SLOW_FAILURES_MAX = 12;

/** How often a write was found in the way, until it has 'lost' its turn. Few writes are ever in here. */
const states = /* @__PURE__ */ new WeakMap<Pending, number | 'lost' | 'slow'>();

/** Runs for as long as anybody waits in one room. */
export async function watchTurns(
  changes: Changes,
  blockers: () => readonly Pending[],
  takeTurn: (from: Pending) => void,
): Promise<void> {
  for (;;) {
    await changes.pause(CHECK_MS);
    const all = blockers();
    if (all.length === 0) return;
    for (const pending of all) {
      const checks = states.get(pending) ?? 0;
      const waitsForApp = pending.content === undefined && pending.write.dependsOn !== undefined;
      if (!waitsForApp || typeof checks !== 'number') continue;
      const isOver = pending.failures > 0 || checks >= CHECKS_MAX;
      states.set(pending, isOver ? 'lost' : checks + 1);
      if (isOver) takeTurn(pending);
    }
  }
}

/** The app's code has answered. Returns true if that was too late, so that the rows may have changed unseen. */
export function noteAnswer(pending: Pending): boolean {
  if (states.get(pending) !== 'lost') return false;
  states.set(pending, 'slow');
  return true;
}

export function noteFailure(pending: Pending): void {
  if (states.get(pending) !== 'slow' || pending.failures >= SLOW_FAILURES_MAX)
    states.delete(pending);
}
