/** Finds actors by their states. It reads the topic of states once, and needs no host. */
import { Producer, type Bus, type ConsumerRecord } from '@odradek/client';
import type { AbortSignalLike } from '@odradek/ports';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { SEPARATOR, partitionOfRoom } from '@odradek/rooms/records';
import type { StateValue } from 'xstate';
import { checkId, checkKind, roomOf } from '../records/address.ts';
import { COMMANDS } from '../records/events.ts';
import { STATE_KEY, needsRetry, type StoredActor } from '../records/stored-actor.ts';
import { topicsOf } from '../records/topics.ts';
import { extentOf, readCommitted } from './committed.ts';

const KEY_END = SEPARATOR + STATE_KEY;
const RETRIES_AT_ONCE = 1000;

/** An actor must meet all conditions that are given. */
export interface ActorFilter {
  /** An active state, as for `snapshot.matches`: `'shipping'`, `'shipping.packed'` or `{ shipping: 'packed' }`. */
  readonly state?: StateValue | undefined;
  readonly status?: 'active' | 'done' | undefined;
  readonly needsRetry?: boolean | undefined;
  readonly isWaiting?: boolean | undefined;
  readonly signal?: AbortSignalLike | undefined;
}

const FILTER_OPTIONS: OptionTable<ActorFilter> = {
  state: ['string', 'object'],
  status: 'string',
  needsRetry: 'boolean',
  isWaiting: 'boolean',
  signal: 'object',
};

/** An actor as `listActors` yields it. */
export interface ListedActor {
  readonly id: string;
  /** Null if no step has succeeded yet. */
  readonly value: StateValue | null;
  readonly status: 'active' | 'done';
  readonly version: number | undefined;
  readonly steps: number;
  readonly changedMs: number;
  /** A timer or a promise was set aside. */
  readonly needsRetry: boolean;
  /** Why the last host could not run it, if it waits for another. */
  readonly waitsBecause: string | undefined;
}

/** A result of `durable`, or its name. */
export type KindOrName = string | { readonly name: string };

/**
 * Yields the stored actors of a kind that match, in no particular order. It reads all stored states of the kind.
 *
 * @throws BrokerError when the kind has no topics
 */
export async function* listActors(
  { cluster }: Pick<Bus, 'cluster'>,
  kind: KindOrName,
  filter: ActorFilter = {},
): AsyncGenerator<ListedActor> {
  checkOptions('listActors', filter, FILTER_OPTIONS);
  const name = nameOf(kind);
  const topic = topicsOf(name).state;
  const { partitions } = await cluster.topic(topic);
  for (let partition = 0; partition < partitions.length; partition++) {
    const found = new Map<string, ListedActor>();
    const whole = await extentOf(cluster, topic, partition);
    for await (const records of readCommitted(cluster, topic, [whole], filter.signal))
      for (const record of records) {
        const key = record.key === null ? '' : utf8Decode(record.key);
        if (!key.startsWith(`${name}/`) || !key.endsWith(KEY_END)) continue;
        const id = key.slice(name.length + 1, -KEY_END.length);
        const actor = record.value === null ? undefined : listed(id, record);
        if (actor !== undefined && matches(actor, filter)) found.set(id, actor);
        else found.delete(id);
      }
    yield* found.values();
  }
}

/**
 * Runs the timers and promises again that were set aside, in the actors that match or have these ids. Resolves with
 * their ids when the commands are stored, also without a host.
 */
export async function retryActors(
  bus: Pick<Bus, 'cluster'>,
  kind: KindOrName,
  which: ActorFilter | readonly string[] = {},
): Promise<string[]> {
  const name = nameOf(kind);
  if (!isList(which)) checkOptions('listActors', which, FILTER_OPTIONS);
  const ids: string[] = [];
  if (isList(which)) for (const id of which) ids.push(id);
  else
    for await (const { id } of listActors(bus, name, { ...which, needsRetry: true })) ids.push(id);
  for (const id of ids) checkId(name, id);
  const { events, state } = topicsOf(name);
  const { partitions } = await bus.cluster.topic(state);
  const value = utf8Encode(JSON.stringify({ type: COMMANDS.retry }));
  const producer = new Producer(bus.cluster);
  const retry = (id: string): Promise<unknown> => {
    const room = roomOf({ kind: name, id });
    const partition = partitionOfRoom(room, partitions.length);
    return producer.send(events, { key: utf8Encode(room), value, partition });
  };
  try {
    for (let at = 0; at < ids.length; at += RETRIES_AT_ONCE)
      await Promise.all(ids.slice(at, at + RETRIES_AT_ONCE).map(retry));
  } finally {
    await producer.close();
  }
  return ids;
}

const isList = (which: object): which is readonly string[] => Array.isArray(which);

function nameOf(kind: KindOrName): string {
  const name = typeof kind === 'string' ? kind : kind.name;
  checkKind(name);
  return name;
}

function listed(id: string, { value, timestampMs }: ConsumerRecord): ListedActor {
  const { state, step, waiting } = JSON.parse(utf8Decode(value!)) as StoredActor;
  return {
    id,
    value: state?.snapshot.value ?? null,
    status: state?.snapshot.status ?? 'active',
    version: state?.version,
    steps: step,
    changedMs: timestampMs,
    needsRetry: needsRetry(state),
    waitsBecause: waiting?.reason,
  };
}

const matches = (actor: ListedActor, filter: ActorFilter): boolean =>
  (filter.state === undefined || isIn(actor.value, filter.state)) &&
  (filter.status ?? actor.status) === actor.status &&
  (filter.needsRetry ?? actor.needsRetry) === actor.needsRetry &&
  (filter.isWaiting === undefined || filter.isWaiting === (actor.waitsBecause !== undefined));

/** As XState's `matchesState`, which tools would have to load all of XState for. */
function isIn(value: StateValue | null | undefined, wanted: StateValue): boolean {
  if (value === null || value === undefined) return false;
  if (typeof value === 'string') return value === wanted;
  if (typeof wanted !== 'string')
    return Object.entries(wanted).every(([key, inner]) => isIn(value[key], inner ?? {}));
  return Object.entries(value).some(
    ([key, inner]) =>
      wanted === key || (wanted.startsWith(`${key}.`) && isIn(inner, wanted.slice(key.length + 1))),
  );
}
