/** Adds a write's premises (wire/premises.ts) to its `origin`, in the most exact form that fits. */
import { UNCHECKABLE, type Premise, type RowPremise } from '../../wire/premises.ts';
import { ORIGIN_LENGTH_MAX, type Unseen, type Seen } from '../../wire/seen.ts';
import { laneKeyOf, type NewWrite, type StoredWrite } from '../storage/format.ts';
import type { RoomContext } from './lazy-store.ts';
import type { OutboxMirror } from './outbox-mirror.ts';
import {
  PendingChanges,
  withdrawnIn,
  type CountedRange,
  type LaneState,
  type Reach,
} from './pending-changes.ts';
import type { UnstoredWrites } from './unstored-writes.ts';

/** Sequence numbers can still get longer. */
const LENGTH_MAX = ORIGIN_LENGTH_MAX - 200;
/** If the premises are too many, only so many of each row stay. A write is then refused needlessly only if all of these fail. */
const LATEST_COUNTS = [8, 1];
/** A premise with more fields then stands for all. */
const FIELDS_MAX = 16;
/** How a range shows in an `origin`. */
const HAS_RANGE = /,\[\[-\d+,\d+]],/;

const changesOfTabs = /*@__PURE__*/ new WeakMap<OutboxMirror, Map<string, PendingChanges>>();

function changesIn(mirror: OutboxMirror, laneKey: string): PendingChanges {
  const { lanes, withdrawn } = mirror;
  const byLane = changesOfTabs.get(mirror) ?? new Map<string, PendingChanges>();
  changesOfTabs.set(mirror, byLane);
  // Those of empty lanes go when they are the majority, so that each write has a constant share of this work.
  if (byLane.size > 2 * (lanes.all.size + withdrawn.all.size))
    for (const key of byLane.keys())
      if (!lanes.all.has(key) && !withdrawn.all.has(key)) byLane.delete(key);
  const changes = byLane.get(laneKey) ?? new PendingChanges();
  byLane.set(laneKey, changes);
  return changes;
}

function latestOf(premises: readonly RowPremise[], count: number): Premise[] {
  const latest: Premise[] = [];
  const countsByRow = new Map<number, number>();
  for (const premise of [...premises].sort((one, other) => other[0] - one[0])) {
    const [sequence, keyHash, tableHash, version, ...fields] = premise;
    const listed = countsByRow.get(keyHash) ?? 0;
    countsByRow.set(keyHash, listed + 1);
    if (listed === count) latest.push([0, keyHash]);
    else if (listed < count)
      latest.push(fields.length > FIELDS_MAX ? [sequence, keyHash, tableHash, version] : premise);
  }
  return latest;
}

/** A write that has a range of its own is stored only if all earlier ones are. So the range begins there, and few writes are counted twice. */
function rangeIn(
  { writes, heard }: LaneState,
  unstored: UnstoredWrites,
  before: number,
): CountedRange | undefined {
  let first = before;
  let count = 0;
  let heardCount = 0;
  let isChained = false;
  for (
    let it: StoredWrite | undefined;
    !isChained && (it = writes.scan({ before: first, isReversed: true }, 1)[0]);
  ) {
    if (it.outcome) break;
    first = it.sequence;
    count++;
    if (first <= heard) heardCount++;
    // The lane has an unstored call with its first note.
    const own = unstored.at(first);
    isChained = HAS_RANGE.test(`${(own?.shown === it ? own.write! : it).origin}`);
  }
  return count > 0 ? { range: [-first, count], heardCount, isChained } : undefined;
}

export interface WithPremises extends Pick<NewWrite, 'counted'> {
  readonly origin: string;
}

export interface PremiseOptions {
  /** Further premises, such as those of an earlier attempt (resent-premises.ts). */
  readonly kept?: readonly Premise[];
  /** The write depends on all pending writes of its lane, also on calls that this tab has not predicted. */
  readonly needsRange?: boolean;
  /** The origin will probably be replaced. So no later write can begin its range there, and finding one for each write would be quadratic. */
  readonly isProvisional?: boolean;
}

/** `before` is that of `PendingChanges.premisesOf`. */
export function originWithPremises(
  { mirror, user }: Pick<RoomContext, 'mirror' | 'user'>,
  write: NewWrite,
  seen: Seen | Unseen,
  before: number,
  reach: Reach,
  { kept = [], needsRange, isProvisional }: PremiseOptions,
): WithPremises {
  const state: LaneState = {
    writes: mirror.lanes.snapshot(write),
    withdrawn: mirror.withdrawn.snapshot(write),
    views: [...mirror.lanes.watchersOf(write)] as unknown as LaneState['views'],
    author: user()?.id ?? null,
    heard: mirror.heard,
  };
  const changes = changesIn(mirror, laneKeyOf(write));
  changes.catchUp(state);
  const originOf = (premises: readonly Premise[], cancelled: readonly unknown[]): string =>
    JSON.stringify([...seen, null, [...kept, ...premises], cancelled]);
  const allCancelled = (): readonly unknown[] => withdrawnIn(state.withdrawn, before);
  const listed = needsRange ? undefined : changes.premisesOf(write, before, reach, state);
  if (listed) {
    const { pending, withdrawn } = listed;
    if (pending.length + withdrawn.length + kept.length === 0)
      return { origin: JSON.stringify(seen) };
    const exact = originOf(pending, withdrawn);
    if (exact.length <= LENGTH_MAX) return { origin: exact };
    for (const count of isProvisional ? [] : LATEST_COUNTS)
      for (const cancelled of [withdrawn, allCancelled()]) {
        const origin = originOf(latestOf(pending, count), cancelled);
        if (origin.length <= LENGTH_MAX) return { origin };
      }
  }
  const found = isProvisional
    ? changes.rangeBefore(before)
    : rangeIn(state, mirror.unstored, before);
  // A range does not count cancelled writes. One of any row that is stored after all could stand in for a premise.
  const origin = originOf(found ? [found.range] : [], allCancelled());
  if (kept.length > 0 && origin.length > LENGTH_MAX)
    return { origin: JSON.stringify([...seen, null, [UNCHECKABLE], []]) };
  return { origin, counted: found && [state.heard, found.heardCount, !!found.isChained] };
}
