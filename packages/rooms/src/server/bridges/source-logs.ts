/**
 * The log as bridges see it. Each method runs where its partition is, which may be on a peer. A bridge has to notice
 * that a partition was read anew. So each answer of a peer names the *reading* that it comes from, and another reading,
 * also that of a new owner, counts as a restart.
 */
import { partitionOfRoom } from '../../records/partition.ts';
import { routed, type Call, type InPartition } from '../peers/calls/api.ts';
import type { InTopic } from '../peers/calls/same-topic.ts';
import type { Adoption } from '../log/adopted-rows.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Services } from '../services.ts';
import type { BridgePort, Effect, OutsideChange, SourceLog } from './api.ts';
import type { StoredRow, UnmarkedRow, Witness } from './api.ts';
import { ChangeWriter } from './change-writer.ts';
import { sourceOf } from './chunks.ts';
import { effectsOf, rowsOf } from './stored-rows.ts';
import { lastPositionIn, searchLog } from './witnesses.ts';
import { noteMended, unmendedOf } from '../log/database-losses.ts';
import { logIdOf } from '../log/log-id.ts';
import { noteIncarnation, notesOf } from '../log/lost-calls.ts';

/** How often an idle bridge asks the owners. */
const WATCH_MS = 10_000;
/** A room of the state topic that no page can name. */
const NOTES = '\u0000source notes';

interface OfSource {
  readonly source: string;
}

interface WithChanges extends InTopic {
  readonly changes: readonly OutsideChange[];
}

interface PositionRequest extends InPartition, OfSource, InTopic {
  /** Only this write is sought, so a store that is being built is not awaited. Owners of earlier versions ignore it. */
  readonly witness?: Witness;
  /** Asks as `lastPosition` does, for all rooms. Owners of earlier versions answer for the room, which has no name. */
  readonly afterMs?: number;
}

interface RowsRequest extends InPartition, OfSource {
  readonly count: number;
  readonly afterRoom: string | undefined;
  readonly before: number;
}

class Readings {
  changeCount = 0;
  readonly #services: Services;
  readonly #names = new WeakMap<FollowedPartition, number>();
  /** By `TOPIC/PARTITION`. */
  readonly #last = new Map<string, string>();

  constructor(services: Services) {
    this.#services = services;
  }

  /** With `isOrdered`, the calls for a room and topic keep their order. */
  call<Request extends InPartition & { readonly room?: string }, Answer>(
    name: string,
    work: (request: Request, partition: FollowedPartition) => Promise<Answer>,
    isOrdered = false,
  ): Call<Request, Answer> {
    const { logs, random, calls } = this.#services;
    if (calls === undefined) return (request) => work(request, logs.logAt(request).partition);
    const call = routed(
      this.#services,
      name,
      async (request: Request) => {
        const { partition } = logs.logAt(request);
        if (!this.#names.has(partition)) this.#names.set(partition, random.uint32());
        const answer = await work(request, partition);
        return { answer, reading: `${this.#names.get(partition)}:${partition.restarts}` };
      },
      ({ topic, partition, room }) => ({
        to: { topic, partition },
        queue: isOrdered ? `${name}|${topic}|${room}` : undefined,
      }),
    );
    return async (request) => {
      const { answer, reading } = await call(request);
      const key = `${request.topic}/${request.partition}`;
      if ((this.#last.get(key) ?? reading) !== reading) this.changeCount++;
      this.#last.set(key, reading);
      return answer;
    };
  }
}

export function sourceLogs(
  services: Services,
  ready: Promise<void>,
): Pick<BridgePort, 'logOf' | 'restarts'> {
  const { app, logs, clock, warnings } = services;
  const isAlone = services.shares === undefined;
  const writer = new ChangeWriter(services);
  const readings = new Readings(services);
  const write = readings.call(
    'bridge write',
    ({ source, room, topic, changes }: InPartition & OfSource & WithChanges) =>
      writer.write(sourceOf(source), room, topic, changes),
    true,
  );
  const touch = readings.call('bridge reading', () => Promise.resolve());
  const sync = readings.call('bridge sync', (_, it) => it.whenSynced(async () => it.nextOffset));
  // Among peers, the owner may not be the one that has answered `sync`.
  const whenRead = <T>(it: FollowedPartition, work: () => Promise<T>): Promise<T> =>
    isAlone && it.hasCaughtUp ? work() : it.whenSynced(work);
  const position = readings.call('bridge position', (request: PositionRequest, it) =>
    positionIn(it, request, whenRead),
  );
  const effects = readings.call(
    'bridge effects',
    (request: InPartition & WithChanges & Partial<OfSource>, it) =>
      whenRead(it, () => compare(services, it, request)),
  );
  const someRows = readings.call('bridge rows', rowsOfSomeRooms);
  const placeOf = async (room: string, topic: string): Promise<InPartition & InTopic> => {
    await ready;
    return { room, topic, partition: partitionOfRoom(room, logs.partitionCountOf(topic)) };
  };
  let watchedMs = -Infinity;
  const watch = (): void => {
    if (isAlone || clock.monotonicMs() - watchedMs < WATCH_MS) return;
    watchedMs = Infinity;
    void Promise.all([...app.topics.keys()].flatMap((it) => logs.allPartitionsOf(it).map(touch)))
      .catch((error: unknown) => {
        if (!logs.state.partition.changes.isClosed)
          warnings.warn('a bridge cannot reach the owner of a partition', { error });
      })
      .then(() => (watchedMs = clock.monotonicMs()));
  };
  return {
    restarts: () =>
      isAlone
        ? logs.all().reduce((sum, { partition }) => sum + partition.restarts, 0)
        : logs.state.partition.restarts + readings.changeCount,
    logOf: (source) => ({
      async id(outdated) {
        await ready;
        const id = await logIdOf(services, source, outdated);
        // A bridge that runs asks for it every second.
        watch();
        return id;
      },
      write: async (room, topic, changes) =>
        write({ ...(await placeOf(room, topic)), source, changes: changes.map(declaredFields) }),
      ...stateOf(services, ready, source),
      hasWritten: async (topic, witness) =>
        (await position({ ...(await placeOf(witness.room, topic)), source, witness })) >=
        witness.position,
      async lastPosition(topic, afterMs) {
        await ready;
        const places = logs
          .allPartitionsOf(topic)
          .map((it) => ({ ...it, room: '', source, afterMs }));
        return Math.max(...(await Promise.all(places.map(position))));
      },
      async sync(topic) {
        await ready;
        await Promise.all(logs.allPartitionsOf(topic).map(sync));
      },
      positionOf: async (room, topic) => position({ ...(await placeOf(room, topic)), source }),
      effectsOf: async (room, topic, changes) =>
        effects({ ...(await placeOf(room, topic)), source, changes: changes.map(declaredFields) }),
      async *rows(topic, count) {
        await ready;
        for (const place of logs.allPartitionsOf(topic)) {
          // An answer of a peer has whole rooms. A server that is alone need not hold so many rows.
          if (isAlone) {
            const { partition } = logs.logAt(place);
            if (!partition.hasCaughtUp) await partition.sync();
            yield* rowsOf(partition, sourceOf(source), count);
            continue;
          }
          const request = { ...place, source, count, before: await sync(place) };
          const { changeCount } = readings;
          let afterRoom: string | undefined;
          do {
            const rows = await someRows({ ...request, afterRoom });
            if (readings.changeCount !== changeCount)
              throw new Error(
                `a log was replaced, or has moved, while the rows of ${topic} were read`,
              );
            afterRoom = rows.length < count ? undefined : rows.at(-1)!.room;
            for (let at = 0; at < rows.length; at += count) yield rows.slice(at, at + count);
          } while (afterRoom !== undefined);
        }
      },
    }),
  };
}

async function positionIn(
  partition: FollowedPartition,
  request: PositionRequest,
  whenRead: (partition: FollowedPartition, work: () => Promise<number>) => Promise<number>,
): Promise<number> {
  const { room, witness, afterMs } = request;
  const source = sourceOf(request.source);
  if (afterMs !== undefined) return lastPositionIn(partition, source, afterMs);
  const last = (): Promise<number> =>
    partition.ask(({ writes }) => writes.last(room, source.writer));
  if (witness === undefined) return whenRead(partition, last);
  // After a failed search the store gives the answer, or reports why the log cannot be read.
  const isFound = await searchLog(partition, source, witness).catch(() => undefined);
  if (isFound === undefined) return partition.whenSynced(last);
  return isFound ? witness.position : -1;
}

/** A row that lacks the tag of its source is written again. Where a handler would take that for a change, it is adopted instead. */
async function compare(
  { handledTopics, followedRows }: Services,
  partition: FollowedPartition,
  { source, room, topic, changes }: WithChanges & Partial<OfSource>,
): Promise<(Effect | UnmarkedRow)[]> {
  // Bridges of earlier versions name no source.
  const tag = source === undefined ? undefined : sourceOf(source).tag;
  const effects = await effectsOf(partition, room, changes, tag);
  if (!handledTopics.has(topic))
    return effects.map((it) => (typeof it === 'string' ? it : { author: it.author }));
  await followedRows.adopted.add(
    partition.client,
    effects.flatMap((it): Adoption[] =>
      typeof it === 'string' ? [] : [[it.offset, tag!, it.timestampMs]],
    ),
  );
  return effects.map((it) => (typeof it === 'string' ? it : 'none'));
}

/** What a source keeps in the state topic, which each server follows itself. */
function stateOf(
  { holds, logs, clock }: Services,
  ready: Promise<void>,
  source: string,
): Pick<
  SourceLog,
  | 'whileHolding'
  | 'endSilentHold'
  | 'holdUntilReconciled'
  | 'reconciliationHolds'
  | 'endReconciliationHold'
  | 'incarnation'
  | 'changeNote'
  | 'noteIncarnation'
  | 'unmended'
  | 'noteMended'
> {
  return {
    whileHolding: (position, selections, work) =>
      ready.then(() => holds.during({ source, position, selections }, work)),
    endSilentHold: () => holds.endSilent(source),
    holdUntilReconciled: (awaited, selections) =>
      ready.then(() => holds.untilReconciled(source, awaited, selections)),
    reconciliationHolds: () => holds.ofReconciliations(source),
    endReconciliationHold: (hold) => holds.endReconciliation(source, hold),
    incarnation: () => ready.then(async () => (await notesOf(logs)).get(source)?.incarnation),
    noteIncarnation: (incarnation, findLoss) =>
      ready.then(() => noteIncarnation(logs, clock, source, incarnation, findLoss)),
    unmended: () => ready.then(() => unmendedOf(logs, source)),
    noteMended: (incarnation) => ready.then(() => noteMended(logs, clock, source, incarnation)),
    changeNote: (name, next) =>
      ready.then(() => logs.changeState(NOTES, `${source}/${name}`, next)),
  };
}

/** A bridge may keep more in its changes. */
function declaredFields(change: OutsideChange): OutsideChange {
  const { position, transaction, key, value, version, author, isOfTable, hasMore, call } = change;
  return {
    ...{ position, transaction, key, value, version, author, isOfTable, hasMore },
    ...(change.isAnew && { isAnew: true }),
    ...(change.isVoid && { isVoid: true }),
    ...(call && { call: declaredFieldsOfCall(call) }),
  };
}

function declaredFieldsOfCall(call: NonNullable<OutsideChange['call']>): OutsideChange['call'] {
  const { writer, sequence, result, follows } = call;
  return { writer, sequence, result, follows };
}

/** Whole rooms, until they have `count` rows. */
async function rowsOfSomeRooms(
  request: RowsRequest,
  partition: FollowedPartition,
): Promise<StoredRow[]> {
  const rows: StoredRow[] = [];
  for await (const [row] of rowsOf(partition, sourceOf(request.source), 1, request)) {
    if (rows.length >= request.count && row!.room !== rows.at(-1)!.room) break;
    rows.push(row!);
  }
  return rows;
}
