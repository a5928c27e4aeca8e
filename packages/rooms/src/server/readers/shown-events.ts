/**
 * Reads back through a table of events until a view has shown enough of them, at the user's rate of scanning. What it has
 * passed is kept current, so the answer is that of its last moment, also if a parent shows or hides events meanwhile.
 */
import { ancestryOf } from '../../app/ancestry.ts';
import type { AnyTopic, User } from '../../app/rules.ts';
import { wholeTable } from '../../queries/selection.ts';
import { splitName, tableOfKey } from '../../queries/tables.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { retired } from '../../store/table/buffered-table.ts';
import type { View } from '../admission/views.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { LogRecord } from '../log/log-record.ts';
import { ROUND_SILENCE_MS_MAX } from '../log/open-rounds.ts';
import { ROWS_PER_STEP } from '../log/select-rows.ts';
import { changesOfRows, type ChangeSource } from '../log/selection-read.ts';
import type { Services } from '../services.ts';
import { childChanges } from './child-changes.ts';
import { latestOffsets } from './latest-rows.ts';
import { waitForRound } from './select-once.ts';

export interface EventsRequest {
  readonly room: string;
  readonly table: AnyTopic;
  readonly user: User;
  readonly view: View;
  readonly last: number;
  readonly before: number;
}

/** Oldest first. The answer has all that was acknowledged before the call. */
export async function readShownEvents(
  services: Services,
  request: EventsRequest,
): Promise<LogRecord[]> {
  const { partition } = services.logs.of(splitName(request.table.name)[0], request.room);
  return partition.whenSynced(() => readInSteps(services, partition, request));
}

async function readInSteps(
  services: Services,
  partition: FollowedPartition,
  request: EventsRequest,
): Promise<LogRecord[]> {
  const { app, accounts, clock } = services;
  const { room, user, last } = request;
  const [, table] = splitName(request.table.name);
  const ancestry = ancestryOf(app, app.rulesOf(room)?.view, request.table.name);
  const store = await partition.ask((it) => it);
  const changes = ancestry
    ? childChanges({ services, partition, store, room }, ancestry, wholeTable(table), user)
    : changesOfRows(store, room);
  const passed = new PassedEvents(partition, store, request, changes);
  const account = accounts.enter(user.id);
  const untilMs = clock.monotonicMs() + ROUND_SILENCE_MS_MAX;
  try {
    for (let count = Math.min(last, ROWS_PER_STEP); ; count = Math.min(2 * count, ROWS_PER_STEP)) {
      const owedMs = account.allowance.waitMs('scannedRowsPerSecond');
      if (owedMs) await partition.changes.pause(Math.ceil(owedMs));
      const offsets = await latestOffsets(partition, { room, table, before: passed.from, count });
      account.allowance.take('scannedRowsPerSecond', 1 + offsets.length);
      const step = () => ({
        events: passed.add(offsets, offsets.length < count),
        isWhole: !partition.router.rounds.isOpen(room),
      });
      const { events, isWhole } = await partition.ask((now) =>
        now === store ? store.step(step) : Promise.reject(retired()),
      );
      if (events === undefined) continue;
      if (isWhole || !(await waitForRound(services, request, untilMs))) return events;
    }
  } finally {
    passed.close();
    accounts.leave(account);
  }
}

/** The events from the offset `from` on that the view shows. Close it. */
class PassedEvents {
  /** Only `add` changes it. */
  from: number;
  readonly close: () => void;
  readonly #partition: FollowedPartition;
  readonly #store: RoomStore;
  readonly #request: EventsRequest;
  readonly #changes: ReturnType<ChangeSource>;
  /** By key. */
  readonly #shown = new Map<string, LogRecord>();
  /** Set when something has changed that was not told row by row. */
  #isVoid = false;
  #deletedAt: number;

  constructor(
    partition: FollowedPartition,
    store: RoomStore,
    request: EventsRequest,
    changes: ChangeSource,
  ) {
    this.from = Math.min(request.before, partition.nextOffset);
    this.#partition = partition;
    this.#store = store;
    this.#request = request;
    this.#deletedAt = store.rooms.get(request.room).deletedAt;
    this.#changes = changes({
      onChange: (before, after) => {
        if (before) this.#shown.delete(before.key!);
        if (after) this.#put(after);
      },
      startAgain: () => (this.#isVoid = true),
    });
    this.close = this.#changes.close;
  }

  /** Takes the ascending offsets of the events just in front of `from`. Returns the answer if it has it at this moment. */
  add(offsets: readonly number[], areFirst: boolean): LogRecord[] | undefined {
    const { room, last, before } = this.#request;
    const { rooms, rows } = this.#store;
    const { deletedAt } = rooms.get(room);
    this.#changes.settle?.();
    if (this.#isVoid || deletedAt !== this.#deletedAt) {
      this.#shown.clear();
      this.#isVoid = false;
      this.#deletedAt = deletedAt;
      this.from = Math.min(before, this.#partition.nextOffset);
      return undefined;
    }
    this.from = areFirst ? 0 : offsets[0]!;
    for (const offset of offsets) {
      // It is missing if it has been replaced since it was found.
      const [row] = rows.between(
        room,
        { after: offset - 1, before: offset + 1 },
        { count: 1 },
      ).rows;
      if (row) this.#put(new LogRecord({ room, row }));
    }
    if (!areFirst && this.#shown.size < last) return undefined;
    return [...this.#shown.values()].sort((one, other) => one.offset - other.offset).slice(-last);
  }

  #put(row: LogRecord): void {
    const { table, view, before } = this.#request;
    if (row.offset < this.from || row.offset >= before) return;
    const shown = tableOfKey(row.key) === splitName(table.name)[1] ? view(row) : undefined;
    if (shown) this.#shown.set(row.key!, shown);
  }
}
