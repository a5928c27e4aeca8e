/** Adds a write's premises (wire/premises.ts) to its `origin`. */
import { WITHDRAWN_MAX } from '../../wire/premises.ts';
import { ORIGIN_LENGTH_MAX, type NothingSeen, type Seen } from '../../wire/seen.ts';
import { laneKeyOf, type NewWrite } from '../storage/format.ts';
import type { RoomContext } from './lazy-store.ts';
import type { OutboxMirror } from './outbox-mirror.ts';
import { PendingChanges, type LaneState } from './pending-changes.ts';

/** Sequence numbers can still get longer, and the session adds one. */
const LENGTH_MAX = ORIGIN_LENGTH_MAX - 200;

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

/** Undefined if the write has none. The last two parameters are those of `PendingChanges.premisesOf`. */
export function originWithPremises(
  { mirror, user }: Pick<RoomContext, 'mirror' | 'user'>,
  write: NewWrite,
  seen: Seen | NothingSeen,
  before: number,
  keys: ReadonlySet<string> | undefined,
): string | undefined {
  const state: LaneState = {
    writes: mirror.lanes.snapshot(write),
    withdrawn: mirror.withdrawn.snapshot(write),
    views: [...mirror.lanes.watchersOf(write)] as unknown as LaneState['views'],
    author: user()?.id ?? null,
  };
  const changes = changesIn(mirror, laneKeyOf(write));
  changes.catchUp(state);
  const { pending, withdrawn } = changes.premisesOf(write, before, keys, state);
  if (pending?.length === 0 && withdrawn.length === 0) return undefined;
  const origin = pending && JSON.stringify([...seen, null, pending, withdrawn]);
  if (origin && origin.length <= LENGTH_MAX) return origin;
  const first = pending ? Math.min(...pending.map(([sequence]) => sequence)) : 0;
  const range = changes.pendingBetween(first - 1, before);
  const earliest = [...new Set(withdrawn.map(([sequence]) => sequence))].sort((a, b) => a - b);
  return JSON.stringify([
    ...seen,
    null,
    range.length > 0 ? [[-range[0]!, range.length]] : [],
    earliest.slice(0, WITHDRAWN_MAX).map((sequence) => [sequence]),
  ]);
}
