import type { DebugLog } from './api.ts';
import type { RoomFront } from './front/front.ts';
import type { SessionOptions } from './session/session.ts';

/** What a `DebugLog` hides. */
export interface Observer extends DebugLog {
  /** Wraps the links of a front. The result is for the sessions of the same tab. */
  observe(front: RoomFront): NonNullable<SessionOptions['observe']>;
}

/** Takes the option `debug`. */
export function observerOf(
  debug: DebugLog | undefined,
  front: RoomFront,
): SessionOptions['observe'] {
  if (!debug) return undefined;
  if (!debug.isDebugLog)
    throw new RangeError('`debug` must be a result of debugLog() of odradek/debug');
  return (debug as Observer).observe(front);
}
