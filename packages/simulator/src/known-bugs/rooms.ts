/**
 * Rooms have had these bugs, except those of the store. Their model must find each (test/rooms/model). One bundle has
 * them all, because a bundle costs more than a search. `PLANTED` is true while the global `plantedBug` has the bug's name.
 */
import type { KnownBug, SourceEdit } from './known-bug.ts';

export interface RoomBug extends Pick<KnownBug, 'name' | 'what' | 'edits'> {
  /** The search begins with this seed, whose first few operations have found the bug. */
  readonly seed: number;
  readonly needsStoreFaults?: true;
  /** Whether it needs servers that share the partitions. */
  readonly isShared?: true;
}

const ROOMS = 'packages/rooms/src';

export type RoomEdit = Omit<RoomBug, 'edits'> &
  SourceEdit & {
    /** For a bug that a second guard would hide. */
    readonly also?: SourceEdit;
  };

const BUGS: readonly RoomEdit[] = [
  {
    name: 'rooms.unknownFields',
    what: 'updates of server code, backends and mutations store fields that the schema lacks',
    seed: 2112,
    file: `${ROOMS}/server/admission/gate.ts`,
    find: 'if (!showsAll(written, seen)) return',
    replace: 'if (!PLANTED && !showsAll(written, seen)) return',
  },
  {
    name: 'rooms.oversizedRow',
    what: 'server code and backends store rows that are too large for a page to update',
    seed: 1566,
    file: `${ROOMS}/server/admission/gate.ts`,
    find: '!(grows && hasSharedRows(',
    replace: '!(!PLANTED && grows && hasSharedRows(',
  },
  {
    name: 'rooms.streamBurst',
    what: 'one POST to a stream stores more messages than the rate allows',
    seed: 1043,
    file: `${ROOMS}/server/admission/metering.ts`,
    find: "allowance.waitMs('recordsPerSecond', others + 1)",
    replace: "allowance.waitMs('recordsPerSecond', PLANTED ? 1 : others + 1)",
  },
  {
    name: 'rooms.streamVersions',
    what: 'a stream delivers the values of all versions as they are stored',
    seed: 1632,
    file: `${ROOMS}/server/streams/stream-reader.ts`,
    find: 'versionOf(record) === version) return value;',
    replace: 'versionOf(record) === version || PLANTED) return value;',
  },
  {
    name: 'rooms.transformedTwice',
    what: "a row that a mutation reads and writes back passes the schema's transform again",
    seed: 7630,
    file: `${ROOMS}/mutations/table-draft.ts`,
    find: 'codec.encode(key, value)',
    replace: '(PLANTED ? table.value.encode(value) : codec.encode(key, value))',
  },
  {
    name: 'rooms.idByOffset',
    what: 'a handler knows a write by its offset, so a resent write has a new id',
    seed: 1481,
    file: `${ROOMS}/server/log/identity.ts`,
    find: 'digestOf(record, hasRows) ??',
    replace: '(PLANTED ? undefined : digestOf(record, hasRows)) ??',
  },
  {
    name: 'rooms.removalBeforeEvent',
    what: 'after a restore, an edit or a removal that returns before its event is lost',
    seed: 8017,
    file: `${ROOMS}/server/admission/lost-writes.ts`,
    find: 'return change ? withEarlyChange(',
    replace: 'return change && !PLANTED ? withEarlyChange(',
  },
  {
    name: 'rooms.resentCallIsNew',
    what: 'the rows of a resent call count as new, so they undo the changes that have followed it',
    seed: 1648,
    file: `${ROOMS}/server/admission/lost-writes.ts`,
    find: 'const dated: GroupMember[] = [];',
    replace: 'if (PLANTED) return [...rows]; const dated: GroupMember[] = [];',
  },
  {
    name: 'rooms.halfOfLostCall',
    what: 'a resent call returns without the rows that have changed since, and its page is not told',
    seed: 1648,
    file: `${ROOMS}/server/admission/lost-writes.ts`,
    find: 'if (isDeletedAlready) continue;',
    replace:
      'if (isDeletedAlready || (PLANTED && (last.value === null || !wasRead(row.key!)))) continue;',
  },
  {
    name: 'rooms.moveIsNewTopic',
    what: 'a topic that has moved counts as created again, so handlers repeat its writes',
    seed: 792,
    file: `${ROOMS}/server/log/lineage.ts`,
    find: '|| last.stateId !== stateId',
    replace: '|| (!PLANTED && last.stateId !== stateId)',
  },
  {
    name: 'rooms.moveChangesOffsets',
    what: 'a move gives the records of an app new offsets',
    seed: 8855,
    file: 'packages/client/src/move/copier.ts',
    find: 'if (options.withSameOffsets.has(each.topic))',
    replace: 'if (!PLANTED && options.withSameOffsets.has(each.topic))',
  },
  {
    name: 'rooms.passedHeaders',
    what: "the servers' headers count in any record to which a Kafka program passes them on",
    seed: 2208,
    file: `${ROOMS}/records/passed-headers.ts`,
    find: 'if (scope === undefined ||',
    replace: 'if (PLANTED || scope === undefined ||',
  },
  {
    name: 'rooms.forgottenAwait',
    what: 'a mutation that returns with a read under way stores a part of its changes',
    seed: 1082,
    file: `${ROOMS}/mutations/steps.ts`,
    find: "else if (kind !== 'write' || step.isAwaited)",
    replace: "else if (!PLANTED && (kind !== 'write' || step.isAwaited))",
  },
  {
    name: 'rooms.noStepBudget',
    what: 'a mutation may loop for ever',
    seed: 524,
    file: `${ROOMS}/mutations/steps.ts`,
    find: 'if (++this.#spent > CALLS_MAX)',
    replace: 'if (PLANTED) this.#spent = 0; if (++this.#spent > CALLS_MAX)',
  },
  {
    name: 'rooms.ruleAskedForEver',
    what: 'a write on which a rule always throws waits for ever',
    seed: 170,
    file: `${ROOMS}/server/failure-policy.ts`,
    find: 'if (isOutage(error)) {',
    replace: 'if (PLANTED || isOutage(error)) {',
  },
  {
    name: 'rooms.rollbackStopsHandler',
    what: 'after a rollback, one write of the newer version stops a handler in all rooms',
    seed: 2967,
    file: `${ROOMS}/server/handlers/open-writes.ts`,
    find: '#start(room: string): void {',
    replace: '#start(room: string): void { if (PLANTED && this.#parked.size > 0) return;',
  },
  {
    name: 'rooms.unheardErasure',
    what: 'handlers do not hear of erasures and deleted rooms',
    seed: 1122,
    file: `${ROOMS}/server/handlers/handler-calls.ts`,
    find: 'if (onErased === undefined) return',
    replace: 'if (PLANTED || onErased === undefined) return',
  },
  {
    name: 'rooms.erasesSharedRows',
    what: 'an erasure deletes each row that the user has written last, whoever else has written it',
    seed: 336,
    file: `${ROOMS}/server/erasure/row-plan.ts`,
    find: 'policies.get(this.row.topic)',
    replace:
      "policies.get(this.row.topic) ?? (PLANTED ? (row) => (row.author === survey.author ? 'erase' : 'keep') : undefined)",
  },
  {
    name: 'rooms.errorsStay',
    what: 'an erased text stays in the stored error of a handler',
    seed: 4052,
    file: `${ROOMS}/server/erasure/stored-errors.ts`,
    find: 'if (!(await isAffected(',
    replace: 'if (PLANTED || !(await isAffected(',
  },
  {
    name: 'rooms.failedWriteIsDropped',
    what: 'the store forgets the changes of a write that has failed',
    seed: 25,
    needsStoreFaults: true,
    file: `${ROOMS}/store/table/buffered-table.ts`,
    find: 'if (this.#sealed !== undefined) await',
    replace: 'if (!PLANTED && this.#sealed !== undefined) await',
  },
  {
    name: 'rooms.storeSkipsRecord',
    what: 'a store that is opened behind its log skips the next record',
    seed: 2,
    needsStoreFaults: true,
    file: `${ROOMS}/store/partition-store.ts`,
    find: 'this.#begin(header);',
    replace: 'if (PLANTED) header.end++; this.#begin(header);',
  },
  {
    name: 'rooms.erasedOnlyInBuffer',
    what: 'an erasure is reported while the engine still has the rows',
    seed: 2223,
    needsStoreFaults: true,
    file: `${ROOMS}/store/partition-store.ts`,
    find: 'if (waiters !== undefined) this.#erasure = undefined;',
    replace:
      'if (waiters) { this.#erasure = undefined; if (PLANTED) return waiters.forEach((it) => it.resolve()); }',
  },
  {
    name: 'rooms.releasesShareRooms',
    what: 'servers with different releases of the app form one group',
    seed: 5333,
    isShared: true,
    file: `${ROOMS}/server/peers/shares/group-marks.ts`,
    find: 'releaseOf(app, build);',
    replace: "PLANTED ? 'any' : releaseOf(app, build);",
  },
];

export function roomBugOf({ file, find, replace, also, ...bug }: RoomEdit): RoomBug {
  const isPlanted = `(globalThis.plantedBug === '${bug.name}')`;
  const edits = [{ file, find, replace }, ...(also ? [also] : [])];
  return {
    ...bug,
    edits: edits.map((it) => ({ ...it, replace: it.replace.replaceAll('PLANTED', isPlanted) })),
  };
}

export const ROOM_BUGS: readonly RoomBug[] = BUGS.map(roomBugOf);
