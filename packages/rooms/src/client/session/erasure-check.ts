/** A copy that the server refuses to follow, as after a deploy has removed its index, hears of no erasure. So it asks. */
import type { Position } from '../../records/room-record.ts';
import type { CopyName } from '../storage/format.ts';
import { Timer } from '../timer.ts';
import type { Context } from './part.ts';

const CHECK_MS = 15_000;

export interface RefusedCopy {
  /** Undefined if it has no records, if its room is not open, or if the server follows it again. */
  position(): Position | undefined;
  onErased(): void;
}

/** Asks again and again, until the copy has no position or the result is cleared. */
export function checkForErasures(
  { clock, server }: Context,
  { kind, room, topic }: CopyName,
  copy: RefusedCopy,
): Timer {
  const timer = new Timer(clock);

  function check(): void {
    const after = copy.position();
    if (after === undefined) return;
    timer.set(CHECK_MS, check);
    server.request({ type: 'check', room, topic, after, views: true, lists: true }, (answer) => {
      if (answer.type !== 'checked' || !timer.isSet || copy.position() !== after) return;
      const hasRemovals = kind === 'events' && (answer.changedAt ?? -1) > after.offset;
      if (answer.verdict !== 'valid' || hasRemovals) copy.onErased();
    });
  }

  timer.set(CHECK_MS, check);
  return timer;
}
