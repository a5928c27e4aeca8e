/** A copy that the server refuses to follow, as after a deploy has removed its index, hears of no erasure. So it has the server watch. */
import { erasuresOf } from '../../queries/virtual-topic.ts';
import type { Position } from '../../records/room-record.ts';
import type { CopyName } from '../storage/format.ts';
import { Timer } from '../timer.ts';
import type { Context } from './part.ts';
import type { OpenRequest } from './server-link.ts';

/** Most failures have passed by then. A server that does not watch is asked at this interval. */
const PAUSE_MS = 15_000;

export interface RefusedCopy {
  /** The room may have moved to a server with another version of the app. */
  onWatchEnded(): void;
  onErased(): void;
}

export interface ErasureCheck {
  /** The position of the copy. Undefined if it has no records. */
  readonly after: Position | undefined;
  /** While it is true, the server that has refused the copy still serves the room. */
  isWatching: boolean;
  end(): void;
}

export function checkForErasures(
  { clock, server }: Context,
  { kind, room, topic }: CopyName,
  after: Position | undefined,
  copy: RefusedCopy,
): ErasureCheck {
  const timer = new Timer(clock);
  let request: OpenRequest | undefined;

  function watch(): void {
    request = server.request(
      { type: 'follow', room, topic: erasuresOf(topic), after },
      (answer) => {
        const wasWatching = result.isWatching;
        result.isWatching = answer.type === 'live';
        if (answer.type !== 'failed') return;
        timer.set(PAUSE_MS, watch);
        if (after) check(after);
        if (wasWatching) copy.onWatchEnded();
      },
    );
  }

  function check(position: Position): void {
    const question = {
      type: 'check',
      room,
      topic,
      after: position,
      views: true,
      lists: true,
    } as const;
    server.request(question, (answer) => {
      if (answer.type !== 'checked' || !request) return;
      const hasRemovals = kind === 'events' && (answer.changedAt ?? -1) > position.offset;
      if (answer.verdict !== 'valid' || hasRemovals) copy.onErased();
    });
  }

  const result: ErasureCheck = {
    after,
    isWatching: false,
    end() {
      timer.clear();
      request?.cancel();
      request = undefined;
    },
  };
  timer.set(PAUSE_MS, watch);
  return result;
}
