/**
 * Finishes the erasures that a kill or an error has cut off. An erasure takes many records in several topics. So it first
 * leaves a note in the state topic, and removes the note when it is done. Each server takes up the notes that it finds at
 * its start, and later those that stay for a minute.
 *
 * Finishing must not harm what was written after the erasure began. The server that has written the note may be done by
 * then, or an earlier version, which ignores notes, may have served for days.
 */
import { backoffMs } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/utf8';
import type { LogRecord } from '../log/log-record.ts';
import { countRows, readRows } from '../log/room-rows.ts';
import type { Services } from '../services.ts';
import { inSteps } from './steps.ts';

/** A room of the state topic that no page can name. */
const NOTES = '\u0000unfinished';
/** An erasure may wait long for a store that is being built. After this time the next ones begin beside it. */
const HEAD_START_MS = 250;
const DELETION_WAIT_MS = 2000;
const PAUSES = { firstMs: 60_000, maxMs: 3_600_000 };

export interface RoomDeletion {
  readonly type: 'room';
  readonly room: string;
  /** Where the room's partition of each topic ended when the deletion began. */
  readonly ends: readonly { topic: string; topicId: string; offset: number }[];
}

/** A deletion that is finished behind newer records leaves no mark, so only this tells which records it takes. */
export const endIn = (
  ends: RoomDeletion['ends'],
  { topicId }: { readonly topicId: string },
): number => ends.find((it) => it.topicId === topicId)?.offset ?? 0;

export interface EventErasure {
  readonly type: 'event';
  readonly topic: string;
  readonly room: string;
  readonly offset: number;
  readonly timestampMs: number;
  /** As in `EventToErase`. */
  readonly write?: string | undefined;
}

export interface ErasureOfAuthor {
  readonly type: 'author';
  readonly author: string;
  readonly except: readonly string[];
  /** Missing if a function decides about rows, because that cannot be stored. */
  readonly rows?: Readonly<Record<string, 'erase' | 'keep'>> | undefined;
  /** By `TOPIC/PARTITION`: the offset of the author's last record when the erasure began. */
  readonly lastOffsets: Readonly<Record<string, number>>;
}

/** To finish the erasure would take what was written since it began. Only a new call may do that. */
export class Overtaken extends Error {
  override readonly name = 'Overtaken';
}

/** Resolves with the message of `Overtaken`, or else with undefined. Unlike an error's class, that can reach a peer. */
export const reasonToStop = (finishing: Promise<unknown>): Promise<string | undefined> =>
  finishing.then(
    () => undefined,
    (error: unknown) => (error instanceof Overtaken ? error.message : Promise.reject(error)),
  );

export type Erasure = RoomDeletion | EventErasure | ErasureOfAuthor;

/** `isStillWanted` resolves with false if the erasure has ended, or another call has taken its place. The result is that of `reasonToStop`. */
export type Finish<Note = Erasure> = (
  erasure: Note,
  isStillWanted: () => Promise<boolean>,
) => Promise<string | undefined>;

const keyOfRoom = (room: string): string => `room|${room}`;

export async function hasNote({ logs }: Services, notes: string, key: string): Promise<boolean> {
  const { partition } = logs.state;
  return Boolean((await partition.whenSynced(() => partition.row(notes, key)))?.value);
}

export const isBeingDeleted = (services: Services, room: string): Promise<boolean> =>
  hasNote(services, NOTES, keyOfRoom(room));

/** Waits a short while for a deletion of the room that this server knows to be under way. Undefined if there is none. */
export function afterDeletion({ logs }: Services, room: string): Promise<unknown> | undefined {
  const { partition } = logs.state;
  const isDone = (): boolean =>
    !partition.peek(({ rows }) => rows.get(NOTES, keyOfRoom(room)))?.record.value;
  return isDone() ? undefined : partition.changes.until(isDone, DELETION_WAIT_MS);
}

/** A call that is repeated replaces the note of the earlier one. */
function keyOf(erasure: Erasure): string {
  if (erasure.type === 'author') return `author|${erasure.author}`;
  if (erasure.type === 'room') return keyOfRoom(erasure.room);
  return `event|${erasure.topic}|${erasure.room}|${erasure.offset}`;
}

export class UnfinishedErasures {
  readonly #services: Services;
  readonly #room: string;
  /** The notes of the calls that are running on this server. */
  readonly #running = new Set<string>();

  /** `room` has the notes. */
  constructor(services: Services, room: string = NOTES) {
    this.#room = room;
    this.#services = services;
  }

  /** Runs `work`, which carries out the erasure. If it does not succeed, some server finishes the erasure later. */
  async during<T>(erasure: Erasure, work: () => Promise<T>): Promise<T> {
    const { logs, random } = this.#services;
    // The id tells two calls with the same arguments apart.
    const note = JSON.stringify({ ...erasure, id: random.uint32() });
    this.#running.add(note);
    try {
      await logs.changeState(this.#room, keyOf(erasure), () => note);
      const result = await work();
      await this.#remove(keyOf(erasure), note);
      return result;
    } finally {
      this.#running.delete(note);
    }
  }

  /** Runs until the server closes, and then rejects. The logs must be open. */
  async watch<Note>(finish: Finish<Note>): Promise<never> {
    const { partition } = this.#services.logs.state;
    const { changes } = partition;
    let hasNewNotes = false;
    partition.listen(this.#room, {
      onRecord: ({ value }) => void (hasNewNotes ||= value !== null),
    });
    let before = Infinity;
    for (let failures = 0; ;) {
      hasNewNotes = false;
      const outcome = await partition
        .despiteDamage(() => this.#finishAll(finish, before))
        .catch((error: unknown) => {
          this.#warn({ error });
          return 'failed' as const;
        });
      failures = outcome === 'failed' ? failures + 1 : 0;
      if (outcome === 'done') await changes.until(() => hasNewNotes);
      before = partition.nextOffset;
      await changes.pause(backoffMs(PAUSES, Math.max(0, failures - 1)));
    }
  }

  /** Leaves out the notes from the offset `before` on, whose calls are probably still running. */
  async #finishAll<Note>(
    finish: Finish<Note>,
    before: number,
  ): Promise<'done' | 'left' | 'failed'> {
    const { partition } = this.#services.logs.state;
    if ((await countRows(partition, this.#room)) === 0) return 'done';
    const notes = (await readRows(partition, this.#room)).filter(({ offset }) => offset < before);
    let outcome: 'left' | 'failed' = 'left';
    const attempts: Promise<void>[] = [];
    await inSteps(notes, async (row) => {
      let hasEnded = false;
      const attempt = this.#finishOne(finish, row)
        .catch((error: unknown) => {
          this.#warn({ erasure: row.key, error });
          outcome = 'failed';
        })
        .finally(() => {
          hasEnded = true;
          partition.changes.notify();
        });
      attempts.push(attempt);
      await partition.changes.until(() => hasEnded, HEAD_START_MS);
    });
    await Promise.all(attempts);
    return (await countRows(partition, this.#room)) === 0 ? 'done' : outcome;
  }

  async #finishOne<Note>(finish: Finish<Note>, { key, value, offset }: LogRecord): Promise<void> {
    const { logs, logger } = this.#services;
    const { partition } = logs.state;
    const note = utf8Decode(value!);
    const isStillWanted = async (): Promise<boolean> =>
      (await partition.whenSynced(() => partition.row(this.#room, key!)))?.offset === offset;
    if (this.#running.has(note) || !(await isStillWanted())) return;
    const reason = await finish(JSON.parse(note) as Note, isStillWanted);
    await this.#remove(key!, note);
    if (reason === undefined) logger.info('an interrupted erasure is finished', { erasure: key });
    else logger.error('an interrupted erasure stays incomplete', { erasure: key, reason });
  }

  #remove(key: string, note: string): Promise<void> {
    return this.#services.logs.changeState(this.#room, key, (text) =>
      text === note ? null : undefined,
    );
  }

  #warn(fields: { erasure?: string | null; error: unknown }): void {
    const { logs, logger } = this.#services;
    if (logs.state.partition.changes.isClosed) return;
    logger.warn('an interrupted erasure cannot be finished now', fields);
  }
}
