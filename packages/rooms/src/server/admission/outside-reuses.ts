/**
 * Answers a database that is about to commit a page's call: has the key of a row that it writes, or of an ancestor, gone to a
 * new row since the call was made (replaced-rows.ts)? The transaction can write to any room and topic.
 */
import { withVersion } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/utf8';
import { ancestryOf } from '../../app/ancestry.ts';
import type { App } from '../../app/rules.ts';
import { tableOfRecord } from '../../app/tables.ts';
import type { ReuseCheck, WrittenValue } from '../../mutations/outside-call.ts';
import { problemOfRoom } from '../../records/keys.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Point } from '../log/row-lineage.ts';
import type { Refused } from '../log/writes/write.ts';
import { atRoom, type Call } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import { isGuardedRow, touchedBy, type WrittenRow } from './basis.ts';
import { whyRowReplaced, type Estimate, type Sender } from './replaced-rows.ts';
import { seenBy, shownBy } from './seen-basis.ts';
import { validateChange } from './validate-change.ts';
import type { SentWrite } from './validate-form.ts';

/** The call of a connected tab is not checked if it begins so soon after its arrival. That spares it the statements. */
const PROMPT_MS = 1000;

export interface CallArrival extends Sender {
  /** By the wall clock, as the times of records are. */
  readonly arrivedMs: number | undefined;
}

/** The guarded values for one room and topic. */
interface LaneValues {
  readonly room: string;
  readonly topic: string;
  readonly values: WrittenValue[];
}

/** As in `Sender`, but only with times, because a call names no offsets of another room or topic. */
interface CallAge extends Pick<Sender, 'madeMs' | 'hasWaited'> {
  readonly estimate?: Estimate;
}

interface OtherLane extends LaneValues {
  readonly author: string;
  readonly age: CallAge;
}

const questions = /*@__PURE__*/ new WeakMap<Services, Call<OtherLane, Refused | undefined>>();
const guardedTables = /*@__PURE__*/ new WeakMap<App, readonly string[]>();

/** Must be called before the server is ready, so that its peers can ask it. */
export function answerAboutReuses(services: Services): void {
  const answer = ({ author, age, ...lane }: OtherLane): Promise<Refused | undefined> =>
    whyReplacedIn(
      services,
      lane,
      {
        ...age,
        author,
        mayHaveWaited: true,
        offsetAtArrival: undefined,
        estimateIn: () => age.estimate,
      },
      {
        ...{ room: lane.room, topic: lane.topic, sequence: 0, key: null, value: null, headers: [] },
        ...{ call: undefined, target: undefined, acceptedMs: undefined },
      },
    );
  questions.set(services, atRoom(services, 'reused keys of a call', answer));
}

/** The tables that have a view or children. */
export function guardedTablesOf(app: App): readonly string[] {
  if (!guardedTables.has(app)) {
    const viewed = Object.values(app.viewed ?? {}).flat();
    const parents = (app.links ?? []).map(({ parent }) => parent);
    guardedTables.set(app, [...new Set([...viewed, ...parents])]);
  }
  return guardedTables.get(app)!;
}

/** Undefined if the app has no view. A lost call needs none either, because it may show nothing under a view (undone-calls.ts). */
export function reuseCheckOf(
  services: Services,
  sender: CallArrival,
  write: SentWrite,
): ReuseCheck | undefined {
  const tables = guardedTablesOf(services.app);
  if (tables.length === 0 || write.acceptedMs !== undefined) return undefined;
  const { author, mayHaveWaited, arrivedMs = 0 } = sender;
  return {
    tables,
    isLate: () => mayHaveWaited ?? Math.abs(services.clock.wallTimeMs() - arrivedMs) > PROMPT_MS,
    hasParent({ room, topic, key }) {
      const { app } = services;
      const table = problemOfRoom(room) === undefined && tableOfRecord(app, topic, key);
      return table ? ancestryOf(app, app.rulesOf(room)?.view, table.name) !== undefined : false;
    },
    async refusalOf(values) {
      const age = await ageOf(services, sender, write);
      for (const lane of guardedLanesOf(services, values)) {
        const refusal =
          lane.room === write.room && lane.topic === write.topic
            ? await whyReplacedIn(services, lane, sender, write)
            : await questions.get(services)!({ ...lane, author, age });
        if (refusal !== undefined) return refusal;
      }
      return undefined;
    },
  };
}

async function ageOf({ logs }: Services, sender: CallArrival, write: SentWrite): Promise<CallAge> {
  const { mayHaveWaited, hasWaited, arrivedMs = 0, madeMs = arrivedMs } = sender;
  if (!mayHaveWaited) return { madeMs: arrivedMs };
  const { boundMs } = shownBy(write);
  if (boundMs !== undefined) return { madeMs: boundMs, hasWaited };
  const { partition } = logs.of(write.topic, write.room);
  const estimate = await partition.ask((store) => sender.estimateIn?.(store));
  if (estimate === undefined) return { madeMs, hasWaited };
  const timeOf = async (point: Point): Promise<number | undefined> =>
    'atMs' in point ? point.atMs : (await partition.recordAt(point.offset))?.timestampMs;
  const earliest = { atMs: (await timeOf(estimate.earliest)) ?? 0 };
  const likely = { atMs: (await timeOf(estimate.likely)) ?? arrivedMs };
  return { madeMs, estimate: { earliest, likely } };
}

function guardedLanesOf(services: Services, values: readonly WrittenValue[]): Iterable<LaneValues> {
  const lanes = new Map<string, LaneValues>();
  for (const it of values) {
    const { room, topic, key } = it;
    if (key === null || services.app.topics.get(topic)?.keep !== 'latest') continue;
    if (problemOfRoom(room) !== undefined) continue;
    if (!isGuardedRow({ services, room, topic }, key)) continue;
    const name = `${topic}|${room}`;
    if (!lanes.has(name)) lanes.set(name, { room, topic, values: [] });
    lanes.get(name)!.values.push(it);
  }
  return lanes.values();
}

async function whyReplacedIn(
  services: Services,
  { room, topic, values }: LaneValues,
  sender: Sender,
  write: SentWrite,
): Promise<Refused | undefined> {
  const { partition } = services.logs.of(topic, room);
  const written: WrittenRow[] = [];
  const changed: LogRecord[] = [];
  await partition.sync();
  for (const { key, value, version, isOfTable } of values) {
    // Nothing tells whether a statement has taken a part of its value from the row.
    const row = await partition.row(room, key!);
    if (row !== undefined) changed.push(row);
    if (value === null) continue;
    // The room gets the value in this form, in which a long number has become a string.
    const change = await validateChange(services, room, topic, {
      ...{ position: 0, transaction: '', author: null, hasMore: false },
      ...{ key, value: utf8Encode(value), version, isOfTable },
    });
    if (typeof change !== 'string')
      written.push({ key: key!, value: change.value, headers: withVersion([], change.version) });
  }
  const touched = await touchedBy({ services, room, topic }, partition, written, changed);
  const seen = seenBy(write);
  // undone-calls.ts has refused a call whose origin is unreadable.
  const shown = seen === 'unreadable' ? undefined : seen;
  return whyRowReplaced(sender, partition, write, shown, touched, changed);
}
