/**
 * Takes the turn for a row or a room from a write whose rule or mutation keeps others waiting. If that answers after all,
 * the write is decided again. It then keeps its turn, because otherwise faster writes would starve it.
 */
import type { Changes } from '../../waiting.ts';
import type { Write } from './write.ts';

const CHECK_MS = 50;
/** A write that has failed before loses its turn at the first check. */
const CHECKS_MAX = 10;
/** A slow rule may outlast a few timeouts. After so many the write counts as stuck again. */
const SLOW_FAILURES_MAX = 12;

/** Runs for as long as anybody waits in one room. */
export async function watchTurns(
  changes: Changes,
  blockers: () => readonly Write[],
  takeTurn: (from: Write) => void,
): Promise<void> {
  for (;;) {
    await changes.pause(CHECK_MS);
    const all = blockers();
    if (all.length === 0) return;
    for (const write of all) {
      const checks = write.turnChecks;
      const waitsForApp = write.content === undefined && write.dependsOn !== undefined;
      if (!waitsForApp || typeof checks !== 'number') continue;
      const isOver = write.failures > 0 || checks >= CHECKS_MAX;
      write.turnChecks = isOver ? 'lost' : checks + 1;
      if (isOver) takeTurn(write);
    }
  }
}

/** The app's code has answered. Returns true if that was too late, so that the rows may have changed unseen. */
export function noteAnswer(write: Write): boolean {
  if (write.turnChecks !== 'lost') return false;
  write.turnChecks = 'slow';
  return true;
}

export function noteFailure(write: Write): void {
  if (write.turnChecks !== 'slow' || write.failures >= SLOW_FAILURES_MAX) write.turnChecks = 0;
}
