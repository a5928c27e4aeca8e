import { versionOf } from '@odradek/client/versions';
import { editOf, headerText } from '../../records/changes.ts';
import { HIDDEN_HEADER } from '../../records/keys.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import { digestTimeOf } from '../../records/digest.ts';

type Bytes = Uint8Array | null | undefined;

export const isSameBytes = (one: Bytes, other: Bytes): boolean =>
  one === other || (one?.length === other?.length && !one?.some((byte, at) => byte !== other![at]));

/** Whether a write cannot tell two rows apart. */
export const isSameRow = (one: RoomRecord | undefined, other: RoomRecord | undefined): boolean =>
  one && other
    ? isSameBytes(one.value, other.value) &&
      versionOf(one) === versionOf(other) &&
      headerText(one, HIDDEN_HEADER) === headerText(other, HIDDEN_HEADER)
    : one === other;

/** Whether two records are the same state of the same record in the log. Pending ones are not in the log. */
export const isSameRecord = (one: RoomRecord | undefined, other: RoomRecord | undefined): boolean =>
  one && other && one.offset >= 0
    ? one.offset === other.offset &&
      digestTimeOf(one) === digestTimeOf(other) &&
      editOf(one) === editOf(other)
    : one === other;
