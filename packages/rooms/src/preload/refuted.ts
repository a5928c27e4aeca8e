/**
 * Offsets usually tell that a tab has had something later than preloaded records. After a restore they do not, because the
 * server's answer can have a lower offset or the same one. So the tab remembers the records that an answer has *refuted*.
 */
import type { RoomContext } from '../client/front/lazy-store.ts';
import type { Preloaded, PreloadedRecord } from './format.ts';

/** It has the time of the reading, so it stands for one result of `preload`. */
const laneOf = ({ room, topic, atMs }: Preloaded) => ({ room, topic: `${atMs}|${topic}` });

export const refute = ({ shownOffsets }: RoomContext, preloaded: Preloaded): void =>
  shownOffsets.raise(laneOf(preloaded), 0);

export const isRefuted = ({ shownOffsets }: RoomContext, preloaded: Preloaded): boolean =>
  shownOffsets.get(laneOf(preloaded)) >= 0;

export const isSameVersion = (
  record: PreloadedRecord,
  other: { readonly offset?: number | undefined; readonly timestampMs: number } | undefined,
): boolean => record.offset === other?.offset && record.timestampMs === other.timestampMs;
