/** Turns the unconfirmed calls of one view into the writes that they would make on top of the rows that it has. */
import { messageOf } from '@odradek/client/client-errors';
import { versionOf, withVersion, type Valued } from '@odradek/client/versions';
import { RoomError } from '../client/errors.ts';
import type { RoomContext } from '../client/front/lazy-store.ts';
import { contentOf, type PredictedWrite, type Predictor } from '../client/front/messages.ts';
import { applied } from '../client/front/row-writes.ts';
import type { StoredWrite } from '../client/storage/format.ts';
import { encodeContent } from '../wire/records.ts';
import type { Mutation } from './api.ts';
import { argumentsOf, callOf } from './call.ts';
import { runDraft, type StoredRows } from './draft.ts';
import { PredictedRows } from './predicted-rows.ts';

/** The view shows no change while a prediction runs. */
const TIMEOUT_MS = 5000;

/** It holds for as long as the rows that it has read are the same. */
interface Prediction {
  readonly read: Map<string, Valued | undefined>;
  /** The number of rows, if it has listed them. */
  listedCount: number | undefined;
  readonly rows: Map<string, Valued>;
  readonly writes: PredictedWrite[];
  /** What the function has thrown, now or for earlier rows. */
  failure: unknown;
  isReported: boolean;
}

export class CallPredictor implements Predictor {
  readonly #topic: Mutation['topic'];
  readonly #mutations: ReadonlyMap<string, Mutation>;
  readonly #room: RoomContext;
  /** By sequence number. */
  #known = new Map<number, Prediction>();

  constructor(
    topic: Mutation['topic'],
    mutations: ReadonlyMap<string, Mutation>,
    room: RoomContext,
  ) {
    this.#topic = topic;
    this.#mutations = mutations;
    this.#room = room;
  }

  async expand(
    confirmed: ReadonlyMap<string, Valued>,
    unconfirmed: readonly StoredWrite[],
    isReady: boolean,
  ): Promise<PredictedWrite[]> {
    const rows = new PredictedRows(confirmed);
    const writes: PredictedWrite[] = [];
    const known = this.#known;
    this.#known = new Map();
    for (const write of unconfirmed) {
      const { key, sequence, removed } = write;
      if (key !== null) {
        rows.put(key, applied<Valued>(this.#topic, rows.get(key), contentOf(write), removed));
        writes.push(write);
        continue;
      }
      let prediction = known.get(sequence);
      if (prediction === undefined || !holds(prediction, rows))
        prediction = await this.#predict(write, rows, prediction?.isReported ?? false);
      this.#known.set(sequence, prediction);
      for (const [changed, row] of prediction.rows) rows.put(changed, row);
      writes.push(...prediction.writes);
      // Before the rows are there, a function may well miss one.
      if (isReady) this.#report(prediction);
    }
    return writes;
  }

  /** A call that is refused, or that this page does not know, changes nothing. */
  async #predict(
    write: StoredWrite,
    rows: PredictedRows,
    isReported: boolean,
  ): Promise<Prediction> {
    const prediction: Prediction = {
      ...{ read: new Map(), listedCount: undefined, rows: new Map(), writes: [] },
      ...{ failure: undefined, isReported },
    };
    const content = contentOf(write);
    const call = callOf(content);
    const mutation = call && this.#mutations.get(call.name);
    const { version = 1 } = this.#topic;
    if (!mutation || call.version > (mutation.args.version ?? 1) || versionOf(content) > version)
      return prediction;
    const { room, timestampMs } = write;
    const user = this.#room.user() ?? { id: '' };
    try {
      const context = { user, room, params: {}, isServer: false, timestampMs };
      const stored: StoredRows = {
        get: (key) => prediction.read.set(key, rows.get(key)).get(key),
        all() {
          const all = rows.all();
          for (const [key, row] of all) prediction.read.set(key, row);
          prediction.listedCount = all.size;
          return all;
        },
      };
      const host = { clock: this.#room.clock, timeoutMs: TIMEOUT_MS, onLateUse: this.#room.report };
      const args = await argumentsOf(mutation, call);
      const verdict = await runDraft(mutation, args, context, stored, host);
      if ('reason' in verdict) return Object.assign(prediction, { failure: verdict.cause });
      const headers = withVersion([], version);
      for (const [key, value] of verdict.changes) {
        prediction.rows.set(key, { value, headers });
        const body = encodeContent({ key, value, headers });
        prediction.writes.push({ ...write, key, body, prediction });
      }
    } catch (error) {
      prediction.failure = error;
    }
    return prediction;
  }

  #report(prediction: Prediction): void {
    const { failure: cause, isReported } = prediction;
    if (cause === undefined || isReported) return;
    prediction.isReported = true;
    const reason = `a call has no prediction, and is sent all the same: ${messageOf(cause)}`;
    const error = new RoomError({ errorName: 'MutationFailed', reason }, this.#room.name);
    this.#room.report(Object.assign(error, { cause }));
  }
}

function holds({ read, listedCount }: Prediction, rows: PredictedRows): boolean {
  for (const [key, row] of read) if (rows.get(key) !== row) return false;
  return (listedCount ?? rows.size) === rows.size;
}
