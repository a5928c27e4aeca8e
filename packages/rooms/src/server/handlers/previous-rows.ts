/**
 * Knows which versions of a row a handler may have acted on. A version is stored before the call that brings it, and dropped
 * after a call that has named it as `previous` has returned. So no crash or failure hides one from the handler.
 */
import { headerText } from '../../records/changes.ts';
import { requestErasure } from '../erasure/files.ts';
import { eraseGiven } from '../erasure/given-versions.ts';
import { inSteps } from '../erasure/steps.ts';
import { erasedBefore, erasedRows } from '../log/change-marks.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import {
  REPEATED_HEADER,
  entryOf,
  givenRoomOf,
  lostEntryOf,
  originOf,
  placesOf,
  roomsOn,
  type Origin,
} from '../log/given-versions.ts';
import { textHeader, type LogRecord } from '../log/log-record.ts';
import { rowsIn } from '../log/room-rows.ts';
import type { Write } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { isWithdrawn } from './present-state.ts';
import { ProgressRow, type Shelf } from './progress.ts';

/** The state topic has the cluster's default limit for a batch, which is about 1 MB. */
const VALUE_BYTES_MAX = 900_000;
const NO_WRITE = { offset: -1 };

/** Null if the handler has no version of the row. */
export type Previous = LogRecord | null | 'lost';

export class PreviousRows {
  readonly #services: Services;
  readonly #partition: FollowedPartition;
  readonly #shelf: Shelf;

  private constructor(services: Services, partition: FollowedPartition, shelf: Shelf) {
    this.#services = services;
    this.#partition = partition;
    this.#shelf = shelf;
  }

  static async of(
    services: Services,
    handler: string,
    partition: FollowedPartition,
  ): Promise<PreviousRows> {
    const progress = await new ProgressRow(services.logs, handler, partition.client).read();
    if (progress?.shelf === undefined)
      throw new Error(`another server runs the handler ${handler} without \`previous\``);
    return new PreviousRows(services, partition, progress.shelf);
  }

  /**
   * Makes one call for each version that `shown` replaces, or one if there is none. It stops at the first call that resolves
   * with a failure, and returns that. It makes no call for a value that is erased.
   */
  async replace<Failure>(
    shown: LogRecord,
    call: (previous: Previous) => Promise<Failure | undefined>,
  ): Promise<Failure | undefined> {
    const isInDoubt = await this.#mayLackVersionBefore(shown);
    const entries = await this.#entriesOf(shown);
    const others = entries.filter((entry) => entry !== undefined && !isCopyOf(entry, shown));
    if (!(await this.#store(shown))) return undefined;
    if (others.length === 0) {
      const previous = isInDoubt
        ? 'lost'
        : await this.#previousOfOnly(shown, entries.find(Boolean));
      return (await isWithdrawn(this.#partition, shown)) ? undefined : call(previous);
    }
    for (const entry of others as LogRecord[]) {
      const previous = isInDoubt ? 'lost' : await this.#contentOf(entry, shown);
      if (await isWithdrawn(this.#partition, shown)) return undefined;
      const failure = await call(previous);
      if (failure !== undefined) return failure;
      // The retry of a failure runs beside the room's calls, which may have dropped it meanwhile.
      await this.#store(shown);
      await this.#change(entry.room, entry.key!, null, (stored) =>
        stored && isSameEntry(stored, entry) ? { value: null, headers: [] } : NO_WRITE,
      );
    }
    // It may have found no place before.
    await this.#store(shown);
    return undefined;
  }

  /** Whether the handler should have this present version of a row, but was not given it last. */
  async lacks(row: LogRecord): Promise<boolean> {
    if (!this.#services.logs.isInPartition(row.room, this.#partition.client)) return false;
    const entries = (await this.#entriesOf(row)).filter((it) => it !== undefined);
    return entries.length === 0 ? this.#shelf.isWhole : !entries.some((it) => isCopyOf(it, row));
  }

  /** Notes that the handler may have acted on any version of the row, so that a call with `isPreviousLost` follows. */
  async doubt({ room, key, offset }: LogRecord): Promise<void> {
    const entry = lostEntryOf({ key: key!, topicId: this.#partition.topicId, offset });
    const overflow = placesOf(key!).at(-1)!;
    await this.#change(givenRoomOf(this.#shelf.name, room), overflow, null, () => entry);
  }

  /** Takes the content of the row's versions, in case the handler cannot cope with one. */
  async lose(room: string, key: string): Promise<void> {
    await inSteps(placesOf(key), (place) =>
      this.#change(givenRoomOf(this.#shelf.name, room), place, null, (stored) =>
        stored ? lostEntryOf(originOf(stored)) : NO_WRITE,
      ),
    );
  }

  /** Takes what was stored while the erasure with this mark was looking for copies. */
  async erase(mark: LogRecord): Promise<void> {
    const before = erasedBefore(mark);
    const rows = new Map(erasedRows(mark));
    const isOfRoom = mark.mark === 'deleted';
    await this.#erase(
      mark.room,
      isOfRoom ? 'drop' : 'lose',
      ({ key, offset }, author) =>
        offset < (rows.get(key) ?? 0) || (offset < before && (isOfRoom || author === mark.author)),
    );
  }

  /**
   * Writes a tombstone again for each row that is gone, but that the handler still has, or is about to get in `waiting`.
   * That is for a handler that has fallen behind compaction.
   */
  async repeatRemovals(waiting: readonly LogRecord[]): Promise<void> {
    const state = this.#services.logs.state.partition;
    await inSteps(waiting, async ({ room, key, value }) => {
      if (value !== null) await this.repeatRemoval(room, key!);
    });
    for await (const room of roomsOn(state, this.#shelf.name))
      for await (const entries of rowsIn(state, givenRoomOf(this.#shelf.name, room)))
        await inSteps([...new Set(entries.map((entry) => originOf(entry).key))], (key) =>
          this.repeatRemoval(room, key),
        );
  }

  /** Does nothing if the row exists. */
  async repeatRemoval(room: string, key: string): Promise<void> {
    const { logs, serverWriter } = this.#services;
    const { client } = this.#partition;
    if (!logs.isInPartition(room, client) || (await this.#partition.row(room, key))) return;
    await serverWriter.submit(logs.logAt(client), 0, {
      ...{ room, key: key || null, author: null, needsPrevious: key !== '' },
      decide: (row) =>
        row ? NO_WRITE : { value: null, headers: [textHeader(REPEATED_HEADER, '')] },
    });
  }

  /** A repeated tombstone stands for one of unknown time. */
  async #mayLackVersionBefore(shown: LogRecord): Promise<boolean> {
    const lossMs = await this.#services.logs.stateLosses.lastMsOf(this.#shelf.name);
    if (lossMs === undefined) return false;
    return shown.timestampMs <= lossMs || headerText(shown, REPEATED_HEADER) !== undefined;
  }

  /** By place. */
  #entriesOf({ room, key }: LogRecord): Promise<(LogRecord | undefined)[]> {
    const state = this.#services.logs.state.partition;
    const name = givenRoomOf(this.#shelf.name, room);
    return Promise.all(placesOf(key!).map((place) => state.row(name, place)));
  }

  /** `own` is set if the handler was given this very version before. */
  async #previousOfOnly(shown: LogRecord, own: LogRecord | undefined): Promise<Previous> {
    if (own !== undefined && !originOf(own).isFirst) return shown;
    const { deletedAt } = await this.#partition.ask(({ rooms }) => rooms.get(shown.room));
    return this.#shelf.isWhole && shown.offset > deletedAt ? null : 'lost';
  }

  async #contentOf(entry: LogRecord, { room, key }: LogRecord): Promise<Previous> {
    const state = this.#services.logs.state.partition;
    await Promise.all([state.sync(), this.#partition.sync()]);
    const { offset, topicId, isLost } = originOf(entry);
    const stored = await state.row(entry.room, entry.key!);
    if (isLost || stored?.offset !== entry.offset) return 'lost';
    const version = entry.with({ room, key, offset });
    const isOfThisLog = topicId === this.#partition.topicId;
    return isOfThisLog && (await isWithdrawn(this.#partition, version)) ? 'lost' : version;
  }

  /** Resolves with false if the value is erased. */
  async #store(shown: LogRecord): Promise<boolean> {
    if (shown.value === null) return true;
    const partition = this.#partition;
    const entries = await this.#entriesOf(shown);
    if (entries.some((entry) => entry !== undefined && isCopyOf(entry, shown))) return true;
    if (await isWithdrawn(partition, shown)) return false;

    const { room, offset, timestampMs } = shown;
    const name = givenRoomOf(this.#shelf.name, room);
    const places = placesOf(shown.key!);
    const overflow = places.pop()!;
    const where = { key: shown.key!, topicId: partition.topicId, offset };
    const origin = { ...where, timestampMs, isFirst: !entries.some(Boolean) || undefined };
    const isLost = shown.value.length > VALUE_BYTES_MAX || (await this.#mayBeErased(shown));
    const content = isLost ? lostEntryOf(origin) : entryOf(origin, shown);
    let isStored = false;
    for (const place of places.filter((_, at) => entries[at] === undefined)) {
      isStored = await this.#change(name, place, shown.author, (it) => (it ? NO_WRITE : content));
      if (isStored) break;
    }
    if (!isStored)
      await this.#change(name, overflow, null, (it) => (it ? NO_WRITE : lostEntryOf(where)));

    // An erasure since the check above may not have found the entry.
    await partition.sync();
    const isErased = await isWithdrawn(partition, shown);
    if (!isErased && (isLost || !(await this.#mayBeErased(shown)))) return true;
    const { deletedAt } = await partition.ask(({ rooms }) => rooms.get(room));
    await this.#erase(room, offset < deletedAt ? 'drop' : 'lose', (it) => isSameOrigin(it, origin));
    return !isErased;
  }

  /** An erasure can take the replaced versions of other authors, too, and the store does not know which. */
  async #mayBeErased({ room, key, offset }: LogRecord): Promise<boolean> {
    const { erasedAt } = await this.#partition.ask(({ rooms }) => rooms.get(room));
    return offset < erasedAt && (await this.#partition.row(room, key!))?.offset !== offset;
  }

  async #erase(
    room: string,
    fate: 'lose' | 'drop',
    isAffected: (origin: Origin, author: string | null) => boolean,
  ): Promise<void> {
    const { cluster, logs } = this.#services;
    const name = givenRoomOf(this.#shelf.name, room);
    if ((await eraseGiven(this.#services, name, fate, isAffected)) > 0)
      await requestErasure(cluster, logs.state.partition.client.topic);
  }

  /** Resolves with whether it has written. */
  async #change(
    room: string,
    key: string,
    author: string | null,
    decide: (stored: LogRecord | undefined) => ReturnType<Write['decide']>,
  ): Promise<boolean> {
    const { logs, serverWriter } = this.#services;
    const write = { room, key, author, needsPrevious: true, decide };
    return (await serverWriter.submit(logs.state, 0, write)).offset >= 0;
  }
}

const isSameOrigin = (a: Origin, b: Origin): boolean =>
  a.offset === b.offset && a.timestampMs === b.timestampMs;

/** An entry that stands for several versions may stand for more each time that it is written. */
const isSameEntry = (stored: LogRecord, entry: LogRecord): boolean =>
  originOf(entry).timestampMs === undefined
    ? stored.offset === entry.offset
    : isSameOrigin(originOf(stored), originOf(entry));

function isCopyOf(entry: LogRecord, { offset, timestampMs, value }: LogRecord): boolean {
  const origin = originOf(entry);
  return value !== null && origin.offset === offset && origin.timestampMs === timestampMs;
}
