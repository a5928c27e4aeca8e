/**
 * Gives a store the entries of an old index that can outlive their records. The last two bits of word 2 are the kind.
 *
 * | Entry            | Words 0 to 2              | 3 and 4           | 5 and 6                | 7      |
 * | ---------------- | ------------------------- | ----------------- | ---------------------- | ------ |
 * | write            | room and writer           | inverted sequence | a refusal's bit, offset | minute |
 * | deletion         | room                      | 0                 | offset                 |        |
 * | last change      | 40 set bits, some of room | 0                 | offset                 |        |
 * | author's erasure | the same                  | author            | offset                 |        |
 */
import type { RoomStore } from '../state/room-store.ts';
import { ENTRY_WORDS } from './index-files.ts';

const MARK = 0;
const WRITE = 3;

const numberAt = (entry: Uint32Array, at: number): number =>
  (entry[at]! & 0x7fff_ffff) * 2 ** 32 + entry[at + 1]!;

export function inheritEntries({ rooms, writes }: RoomStore, words: Uint32Array): void {
  for (let end = words.length; end > 0; end -= ENTRY_WORDS) {
    const entry = words.subarray(end - ENTRY_WORDS, end);
    const [kind, key, offset] = [entry[2]! & 3, numberAt(entry, 3), numberAt(entry, 5)];
    if (kind === WRITE)
      writes.inherit(entry, [Number.MAX_SAFE_INTEGER - key, offset, entry[5]! >>> 31, entry[7]!]);
    if (kind !== MARK) continue;
    // The deletions of sizes look like changes, but of no room that exists.
    if (entry[0] === 0xffff_ffff && entry[1]! >= 0xff00_0000)
      rooms.inherit(
        [entry[2]! ^ 8, entry[1]!],
        key === 0 ? { changedAt: offset } : { erasedAt: offset },
      );
    else rooms.inherit(entry, { deletedAt: offset });
  }
}
