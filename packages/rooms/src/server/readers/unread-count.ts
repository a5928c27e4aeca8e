/** Tells a page how many events of a room its user has not read.  */
import type { Position } from '../../records/room-record.ts';
import { UNREAD_MAX } from '../../wire/messages.ts';
import type { LogRecord } from '../log/log-record.ts';
import { COSTS } from '../users/accounts.ts';
import type { SavedRequest, Unread } from './saved-request.ts';
import { RoomRead, type Attempt, type ReadParts } from './room-read.ts';
import { ReadMarker } from './read-marker.ts';

/** A count is sent, and a marker is stored, at most this often. */
const COUNT_INTERVAL_MS = 100;
const MARKER_INTERVAL_MS = 500;

export class UnreadCount extends RoomRead {
  readonly #marker: ReadMarker;
  /** The marker that the device has brought along, until the state topic has it. */
  #ofDevice: Position | undefined;
  readonly #unlisten: (() => void)[];
  #state: Unread = { count: 0, readOffset: -1, lastOffset: -1 };
  /** Whether `#state` has to be computed from the store. */
  #isUnknown = true;
  #isSending = false;
  #hasChanged = true;
  #wantedMarker = -1;
  /** A marker beyond the log, which the page keeps until an answer confirms it. */
  #excessMarker: number | undefined;
  #isStoring = false;

  /** `known` is what the page was last told, if nothing has been written since. */
  constructor(parts: ReadParts, known?: Unread, ofDevice?: Position) {
    super(parts);
    const { room, page } = parts.membership;
    this.#marker = new ReadMarker(page.services, parts.partition, room, page.publicUser.id);
    this.#ofDevice = ofDevice;
    const onDeleted = (): void => this.#changed(true);
    this.#unlisten = [
      parts.partition.listen(room, {
        onRecord: (record) => this.#onEvent(record),
        onMark: ({ mark }) => (mark === 'removed' || mark === 'erased') && this.#changed(true),
        onDeleted,
      }),
      page.services.logs.state.partition.listen(room, {
        onRecord: ({ key }) => this.#marker.hasKey(key) && this.#changed(true),
        onDeleted,
      }),
    ];
    if (known === undefined) this.#changed(true);
    else [this.#state, this.#isUnknown] = [known, false];
  }

  override save(): SavedRequest | undefined {
    if (this.#isSending || this.#isStoring) return undefined;
    return { ...this.place, type: 'count', unread: this.#state };
  }

  override end(): void {
    for (const unlisten of this.#unlisten.splice(0)) unlisten();
    super.end();
  }

  markRead(offset: number): void {
    this.parts.membership.rouse();
    this.#wantedMarker = Math.max(this.#wantedMarker, offset);
    if (this.#isStoring) return;
    this.#isStoring = true;
    const { changes, services, account } = this.parts.membership.page;
    // This goes on after the request has ended.
    account.heldBytes += COSTS.write;
    this.#storeMarker()
      .catch(
        (error: unknown) =>
          changes.isClosed || services.warnings.warn('a read marker was not stored', { error }),
      )
      .finally(() => {
        this.#isStoring = false;
        account.heldBytes -= COSTS.write;
      });
  }

  async #storeMarker(): Promise<void> {
    const { membership, partition } = this.parts;
    const { changes } = membership.page;
    for (let stored = -1; stored < this.#wantedMarker; await changes.pause(MARKER_INTERVAL_MS)) {
      await changes.until(() => membership.state !== 'checking');
      // The page may have left just after it has marked the room, but not without ever having had the right.
      if (!membership.wasGranted) return;
      stored = this.#wantedMarker;
      const isInLog = await partition.reach(stored);
      // A marker beyond the log would hide future events for ever.
      const isStored = await this.#advance('offset', Math.min(stored, partition.nextOffset - 1));
      if (!isInLog) {
        this.#excessMarker = stored;
        if (this.#wantedMarker === stored) this.#wantedMarker = -1;
        stored = -1;
      }
      // The page keeps its marker until it gets an answer.
      if (!(isStored && isInLog) && this.#unlisten.length > 0) this.#changed(false);
    }
  }

  async #advance(field: keyof Position, to: number): Promise<boolean> {
    const { membership, partition } = this.parts;
    const { changes, allowance } = membership.page;
    const all = { after: -1, before: partition.nextOffset };
    const events = await partition.ask((store) =>
      store.events.offsets(membership.room, all, 1, 'newest'),
    );
    // A reader could leave a row for each name of a room.
    if (events.length === 0) return false;
    const waitMs = allowance.waitMs('recordsPerSecond');
    allowance.take('recordsPerSecond');
    if (waitMs > 0) await changes.pause(waitMs);
    await this.#marker.advance(field, to);
    return true;
  }

  /** The marker, after that of the device is stored, which was set offline or lost in a restore. */
  async #readMarker(): Promise<Position> {
    const [stored, own] = [await this.#marker.read(), this.#ofDevice];
    if (own === undefined || own.offset <= stored.offset || own.timestampMs <= stored.timestampMs) {
      this.#ofDevice = undefined;
      return stored;
    }
    if (await this.#marker.isInLog(own)) await this.#advance('offset', own.offset);
    else if (own.timestampMs <= this.parts.partition.latestMs)
      await this.#advance('timestampMs', own.timestampMs);
    return this.#marker.read();
  }

  #onEvent({ author, offset, acceptedMs, timestampMs }: LogRecord): void {
    const { count, readOffset } = this.#state;
    const isUnread = author !== this.parts.membership.page.publicUser.id && offset > readOffset;
    this.#state = {
      count: Math.min(UNREAD_MAX, count + Number(isUnread)),
      readOffset,
      lastOffset: offset,
    };
    // An event that was sent again may have been read before the restore.
    this.#changed(acceptedMs < timestampMs);
  }

  #changed(isUnknown: boolean): void {
    this.#isUnknown ||= isUnknown;
    this.#hasChanged = true;
    if (this.#isSending) return;
    this.#isSending = true;
    this.begin((attempt) => this.#sendChanges(attempt));
  }

  async #sendChanges(attempt: Attempt): Promise<void> {
    const { id, membership } = this.parts;
    const { changes, output } = membership.page;
    while (this.#hasChanged) {
      await attempt.step(() => (this.#isUnknown ? this.#compute() : Promise.resolve()));
      await attempt.whenAllowed(() => {
        this.#hasChanged = this.#isUnknown;
        const answer = {
          type: 'unread',
          id,
          ...this.#state,
          atMs: this.parts.partition.latestMs,
        } as const;
        if (this.#excessMarker !== undefined)
          output.send({ ...answer, readOffset: this.#excessMarker });
        this.#excessMarker = undefined;
        output.send(answer);
      });
      await changes.pause(COUNT_INTERVAL_MS);
    }
    this.#isSending = false;
  }

  async #compute(): Promise<void> {
    const { membership, partition } = this.parts;
    const { room, page } = membership;
    this.#isUnknown = false;
    try {
      const marker = await this.#readMarker();
      const readOffset = marker.offset;
      // Events that arrive during the queries are counted from here on, and added.
      this.#state = { count: 0, readOffset, lastOffset: -1 };
      const all = { after: -1, before: partition.nextOffset };
      const [count, [last = -1]] = await partition.ask((store) =>
        Promise.all([
          store.events.count(room, readOffset, page.publicUser.id, UNREAD_MAX),
          store.events.offsets(room, all, 1, 'newest'),
        ]),
      );
      const readCount = await this.#marker.countReadByTime(marker, all.before);
      const since = this.#state;
      this.#state = {
        count: Math.min(UNREAD_MAX, Math.max(0, count - readCount) + since.count),
        readOffset,
        lastOffset: Math.max(last, since.lastOffset),
      };
    } catch (error) {
      this.#isUnknown = true;
      throw error;
    }
  }
}
