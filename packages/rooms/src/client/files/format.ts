/** What the storage of files contains. Devices keep this across versions of Odradek. */
import { fileKeyOf } from '../../files/identity.ts';
import type { FileRef } from '../../files/reference.ts';
import type { Failure } from '../errors.ts';
import type { MadeAt } from '../storage/format.ts';
import type { EntryState } from './entry.machine.ts';
import { CACHED, UNSENT } from './hook.ts';

/** `Entry` by its path. The entries that count at a sign-out are in `UNSENT`. */
export { CACHED };
/** `OpenBody` by its name. */
export const OPEN_BODIES = 'open bodies';
/** Has one number: the budget of the cache, in bytes. */
export const BUDGET = 'budget';
/** Has values that only take space (reserve.ts). */
export const RESERVE = 'reserve';
/** Has one value: an array of the latest `Discard`s, oldest first. */
export const DISCARDED = 'discarded';
/** A *body* is one copy of a file's bytes. Its table has the blocks as `Uint8Array`, by their numbers. */
export const blocksTableOf = (body: string): string => `blocks|${body}`;

export interface RoomFile {
  readonly room: string;
  readonly ref: FileRef;
  /** A result of `fileKeyOf`. */
  readonly key: string;
  /** Names the file on the device, and in the server's URLs. */
  readonly path: string;
}

/** A file of which the device has all bytes. */
export interface Entry extends RoomFile {
  readonly state: Exclude<EntryState, 'removed'>;
  readonly body: string;
  /** When it was stored or last opened, or has last changed its state. */
  readonly usedAtMs: number;
  readonly addedAtMs: number;
  /** Whether the cache must not evict it. */
  readonly isKept: boolean;
  readonly failure?: Failure | undefined;
  /** Whether a draft has been in another state, so that a record has referred to it. A download lacks the field. */
  readonly hadRecord?: boolean;
  /** How many takeovers the storage had had when the file came, or was last judged (takeover.ts). Absent for 0. */
  readonly takeovers?: number;
  /** The address at which a draft was attached, until that is known to lead to the storage's app (borrowed-drafts.ts). */
  readonly madeAt?: MadeAt | undefined;
  /** Whether the bytes are stored but not shown, because the server denies the file and a restore may be the cause. */
  readonly isWithheld?: boolean;
}

/** A file that was removed before its upload. Its name and its hash are left out, because no erasure reaches this note. */
export interface Discard {
  readonly room: string;
  readonly id: string;
}

/** A body that is being written, or whose writer has crashed. */
export interface OpenBody {
  readonly body: string;
  readonly writtenAtMs: number;
}

export const isUnsent = ({ state }: Entry): boolean => state !== 'cached' && state !== 'orphaned';

/** Whether the device has the only copy, and knows of no record that refers to it. */
export const lacksRecord = ({ state }: Entry): boolean => state === 'draft' || state === 'orphaned';

export const tableOf = (entry: Entry): string => (isUnsent(entry) ? UNSENT : CACHED);

/** It copies the reference, which may be a framework's proxy that no storage can clone. */
export function roomFileOf(room: string, { id, name, type, size, hash }: FileRef): RoomFile {
  const ref = { id, name, type, size, hash };
  const key = fileKeyOf(ref);
  return { room, ref, key, path: `${encodeURIComponent(room)}/${key}` };
}
