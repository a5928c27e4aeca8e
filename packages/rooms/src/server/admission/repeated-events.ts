/**
 * A repeated call without a proof may give its events new keys (renamed-events.ts). Unless a restore has left a sign, a server
 * cannot tell this from a call that had never been stored. So it logs all such keys, and notes those that are likely to be new in
 * the state topic. If a write names one of them with another beginning, that shows the restore.
 */
import type { LogFields } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/utf8';
import type { RoomStore } from '../../store/state/room-store.ts';
import { EVERYTHING } from '../../store/table/keys.ts';
import { callOf, startOf } from '../log/event-endings.ts';
import type { Services } from '../services.ts';

/** A room of the state topic that no page can name. A key is a result of `callOf`, and a value lists those of `startOf`. */
const ROOM = '\u0000repeated events';
const CALLS_MAX = 100_000;
/** A page can mark any call as repeated. */
const LINES_PER_PERIOD = 10_000;
const PERIOD_MS = 3_600_000;

type Host = Pick<Services, 'clock' | 'logger' | 'logs' | 'warnings'>;

const ofServers = /*@__PURE__*/ new WeakMap<Host, RepeatedEvents>();

export class RepeatedEvents {
  readonly #host: Host;
  #periodEndMs = -Infinity;
  #lines = 0;

  static of(host: Host): RepeatedEvents {
    if (!ofServers.has(host)) ofServers.set(host, new RepeatedEvents(host));
    return ofServers.get(host)!;
  }

  private constructor(host: Host) {
    this.#host = host;
  }

  log(fields: LogFields): void {
    const { clock, logger, warnings } = this.#host;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + PERIOD_MS;
      this.#lines = 0;
    }
    if (++this.#lines <= LINES_PER_PERIOD)
      logger.info(
        'a repeated call appends events: if a restore has lost it, their former keys end with the same 9 characters',
        fields,
      );
    else warnings.warn('too many repeated calls append events to log the keys of each', fields);
  }

  /** Takes the keys of one call. Resolves when all servers can know them. */
  async remember(keys: readonly string[]): Promise<void> {
    const { logs, warnings } = this.#host;
    const text = [...new Set(keys.map(startOf))].join();
    await logs.changeState(ROOM, callOf(keys[0]!), (stored) =>
      stored === text ? undefined : text,
    );
    const oldest = await logs.state.partition.ask(({ rooms, rows }) => {
      const count = rooms.get(ROOM).rows - CALLS_MAX;
      return count > 0 ? rows.between(ROOM, EVERYTHING, { count }).rows : [];
    });
    if (oldest.length === 0) return;
    warnings.warn(
      'too many repeated calls have appended events: the former keys of the oldest are not recognised any more',
      {},
    );
    await Promise.all(
      oldest.map(({ record }) => logs.changeState(ROOM, record.key!, (stored) => stored && null)),
    );
  }

  /** Those of the keys whose events have got other ones, each with the time of that. Fails while the state topic cannot be read. */
  async renamedAmong(keys: readonly string[]): Promise<Map<string, number>> {
    const { partition } = this.#host.logs.state;
    if (!partition.isUpToDate) await partition.sync();
    return partition.ask((store) => renamedIn(store, keys));
  }

  /** True if `renamedAmong` would find none. */
  knowsAsUnchanged(keys: readonly string[]): boolean {
    const { partition } = this.#host.logs.state;
    return partition.isUpToDate && partition.peek((store) => renamedIn(store, keys))?.size === 0;
  }
}

function renamedIn({ rows }: RoomStore, keys: readonly string[]): Map<string, number> {
  const renamed = new Map<string, number>();
  for (const key of keys) {
    const record = rows.get(ROOM, callOf(key))?.record;
    if (record?.value && !utf8Decode(record.value).split(',').includes(startOf(key)))
      renamed.set(key, record.timestampMs);
  }
  return renamed;
}
