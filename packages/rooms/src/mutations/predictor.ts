/** Runs the unconfirmed calls of one view on the rows that it has. */
import { messageOf } from '@odradek/client/client-errors';
import { versionOf, withVersion } from '@odradek/client/versions';
import type { Prediction } from '../client/api.ts';
import { RoomError } from '../client/errors.ts';
import type { RoomContext } from '../client/front/lazy-store.ts';
import type { Holdings, Predictor } from '../client/front/messages.ts';
import type { CopiedRecord } from '../client/storage/format.ts';
import type { OrderedMap } from '../client/store/ordered-map.ts';
import type { Below, Layer, Records } from '../client/store/overlay.ts';
import { sortableNumber, tableOfKey } from '../queries/tables.ts';
import { hidingAs } from '../records/hidden-fields.ts';
import { patternOf } from '../wire/patterns.ts';
import { RefusalGuard } from '../refusals/refusal-guard.ts';
import type { Mutation } from './api.ts';
import { argumentsOf, callOf } from './call.ts';
import { runDraft, type DraftRefused, type Drafted } from './draft.ts';
import { RowsLacking, knownRows } from './known-rows.ts';

/** The view shows no change of others while a prediction runs. */
const TIMEOUT_MS = 5000;

/** The last run of each call. */
export const predictions = /*@__PURE__*/ new WeakMap<Layer, Prediction<unknown>>();

export class CallPredictor implements Predictor {
  readonly #topic: Mutation['topic'];
  readonly #mutations: ReadonlyMap<string, Mutation>;
  readonly #room: RoomContext;
  readonly #guard: RefusalGuard;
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
    this.#guard = new RefusalGuard({ clock: room.clock });
  }

  /** A call that is refused, or that this page does not know, changes nothing. */
  async run(layer: Layer, call: CopiedRecord, below: Below, held?: Holdings): Promise<Records> {
    const verdict = await this.#verdictOf(call, below, held).catch(
      (cause: unknown): DraftRefused => ({
        errorName: 'MutationFailed',
        reason: '',
        cause,
      }),
    );
    const rows: Records = new Map();
    this.#failures.delete(layer);
    if (verdict === undefined) return rows;
    if ('changes' in verdict) {
      const [, viewed] = patternOf(this.#room.name, this.#room.patterns());
      for (const [key, value] of verdict.changes) {
        const table = tableOfKey(key);
        if (table && (!held || held.lacksTables)) continue;
        const described = verdict.tables.get(table)!;
        const headers = withVersion([], described.version ?? 1);
        const row = value ? { ...call, key, value, headers } : undefined;
        const isViewed = viewed.includes(described.name);
        rows.set(key, row && isViewed ? hidingAs(row, below.get(key), described) : row);
      }
      predictions.set(layer, { state: 'accepted', value: verdict.result });
    } else if (verdict.cause === undefined) {
      const { errorName, reason } = verdict;
      predictions.set(layer, { state: 'refused', errorName, reason });
    } else {
      predictions.set(layer, { state: 'unknown', reason: messageOf(verdict.cause) });
      if (!this.#reported.has(layer) && !(verdict.cause instanceof RowsLacking))
        this.#failures.set(layer, verdict.cause);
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
    held: Holdings | undefined,
  ): Promise<Drafted | DraftRefused | undefined> {
    const call = callOf(record);
    const mutation = call && this.#mutations.get(call.name);
    const { version = 1 } = this.#topic;
    if (!mutation || call.version > (mutation.args.version ?? 1) || versionOf(record) > version)
      return undefined;
    const { name: room, clock, report } = this.#room;
    const user = this.#room.user() ?? { id: '' };
    const [params, viewed] = patternOf(this.#room.name, this.#room.patterns());
    const { timestampMs, sequence } = record;
    // Behind the events that the server has accepted.
    const eventKeyOf = (number: number): string =>
      `~${sortableNumber(sequence!)}${sortableNumber(number)}`;
    const context = { user, room, params, isServer: false, timestampMs, eventKeyOf };
    const host = { clock, guard: this.#guard, timeoutMs: TIMEOUT_MS, onLateUse: report };

    return runDraft(
      mutation,
      await argumentsOf(mutation, call),
      context,
      knownRows(this.#topic, below, viewed, held),
      host,
    );
  }
}
