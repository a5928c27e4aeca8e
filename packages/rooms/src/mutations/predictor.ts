/** Runs the unconfirmed calls of one view on the rows that it has. */
import { messageOf } from '@odradek/client/client-errors';
import { versionOf, withVersion } from '@odradek/client/versions';
import type { Prediction } from '../client/api.ts';
import { RoomError } from '../client/errors.ts';
import type { RoomContext } from '../client/front/lazy-store.ts';
import type { Predictor } from '../client/front/messages.ts';
import type { CopiedRecord } from '../client/storage/format.ts';
import type { OrderedMap } from '../client/store/ordered-map.ts';
import type { Below, Layer, Records } from '../client/store/overlay.ts';
import type { Mutation } from './api.ts';
import { argumentsOf, callOf } from './call.ts';
import { LISTED_ROWS_MAX, runDraft, type DraftRefused, type Drafted } from './draft.ts';

/** The view shows no change of others while a prediction runs. */
const TIMEOUT_MS = 5000;

/** The last run of each call. */
export const predictions = /*@__PURE__*/ new WeakMap<Layer, Prediction<unknown>>();

function listed(below: Below): Map<string, CopiedRecord> {
  const rows = new Map<string, CopiedRecord>();
  for (const key of below.ids()) {
    const row = below.get(key);
    if (row && rows.set(key, row).size > LISTED_ROWS_MAX)
      throw new RoomError({
        errorName: 'RecordTooLarge',
        reason: `a mutation may list ${LISTED_ROWS_MAX} rows`,
      });
  }
  return rows;
}

export class CallPredictor implements Predictor {
  readonly #topic: Mutation['topic'];
  readonly #mutations: ReadonlyMap<string, Mutation>;
  readonly #room: RoomContext;
  /** What functions have thrown in their last run, if that is not reported yet. */
  readonly #failures = new Map<Layer, unknown>();
  readonly #reported = new WeakSet<Layer>();

  constructor(
    topic: Mutation['topic'],
    mutations: ReadonlyMap<string, Mutation>,
    room: RoomContext,
  ) {
    this.#topic = topic;
    this.#mutations = mutations;
    this.#room = room;
  }

  /** A call that is refused, or that this page does not know, changes nothing. */
  async run(layer: Layer, call: CopiedRecord, below: Below): Promise<Records> {
    const verdict = await this.#verdictOf(call, below).catch((cause: unknown): DraftRefused => ({
      errorName: 'MutationFailed',
      reason: '',
      cause,
    }));
    const rows: Records = new Map();
    this.#failures.delete(layer);
    if (verdict === undefined) return rows;
    if ('changes' in verdict) {
      const headers = withVersion([], this.#topic.version ?? 1);
      for (const [key, value] of verdict.changes)
        rows.set(key, value ? { ...call, key, value, headers } : undefined);
      predictions.set(layer, { state: 'accepted', value: verdict.result });
    } else if (verdict.cause === undefined) {
      const { errorName, reason } = verdict;
      predictions.set(layer, { state: 'refused', errorName, reason });
    } else {
      predictions.set(layer, { state: 'unknown', reason: messageOf(verdict.cause) });
      if (!this.#reported.has(layer)) this.#failures.set(layer, verdict.cause);
    }
    return rows;
  }

  reportFailures(layers: OrderedMap<number, Layer>): void {
    for (const [layer, cause] of this.#failures) {
      if (layers.get(layer.write.sequence) !== layer) continue;
      this.#reported.add(layer);
      const reason = `a call has no prediction, and is sent all the same: ${messageOf(cause)}`;
      const error = new RoomError({ errorName: 'MutationFailed', reason }, this.#room.name);
      this.#room.report(Object.assign(error, { cause }));
    }
    this.#failures.clear();
  }

  async #verdictOf(
    record: CopiedRecord,
    below: Below,
  ): Promise<Drafted | DraftRefused | undefined> {
    const call = callOf(record);
    const mutation = call && this.#mutations.get(call.name);
    const { version = 1 } = this.#topic;
    if (!mutation || call.version > (mutation.args.version ?? 1) || versionOf(record) > version)
      return undefined;
    const { name: room, clock, report } = this.#room;
    const user = this.#room.user() ?? { id: '' };
    const context = { user, room, params: {}, isServer: false, timestampMs: record.timestampMs };
    const host = { clock, timeoutMs: TIMEOUT_MS, onLateUse: report };

    return runDraft(
      mutation,
      await argumentsOf(mutation, call),
      context,
      { get: below.get, all: () => listed(below) },
      host,
    );
  }
}
