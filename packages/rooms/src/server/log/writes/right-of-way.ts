/**
 * Says when this server may append to a partition that other servers write to, too. Of two batches that are on their
 * way together, one is lost. Neither rule here is needed for safety.
 *
 * - While a partition is crowded, the servers take turns by the wall clock, in the order of their ids.
 * - If they race all the same, the one nearest to the leader would win every time. So a server that has lost several
 *   times in a row asks the others to pause for a moment.
 */
import type { Clock } from '@odradek/ports';
import type { ControlChannel } from '../control-channel.ts';

const PAUSE_MS_MAX = 500;
/** Each batch costs every server a fetch, so turns are not shorter even if the cluster is fast. */
const TURN_MS_MIN = 8;
const TURN_MS_MAX = 128;
/** A partition is crowded if other servers append at least once in so many turns. */
const CROWDED_TURNS = 8;
/** The weight of a new sample in an average. */
const WEIGHT = 1 / 8;

interface Fields {
  readonly pauses?: readonly (readonly [partition: string, pauseMs: number])[];
  /** How long the sender's batches take from the append until it has read them. */
  readonly tripMs?: number;
}

/** What a server knows about the other writers of one partition. */
export class Traffic {
  readonly name: string;
  pausedUntilMs = -Infinity;
  /** When the last batch of another server arrived, and the average time between them. */
  lastMs = -Infinity;
  gapMs = 2 * CROWDED_TURNS * TURN_MS_MIN;
  /** When this server last got a batch in. */
  ownMs = -Infinity;

  constructor(name: string) {
    this.name = name;
  }
}

export class RightOfWay {
  readonly #channel: ControlChannel;
  readonly #clock: Clock;
  readonly #peerIds: () => readonly string[];
  /** These two by the name of the partition. */
  readonly #traffic = new Map<string, Traffic>();
  readonly #asked = new Map<string, number>();
  /** What each server has last told, this one included. So all of them come to the same length of a turn. */
  readonly #toldTripsMs = new Map<string, number>();
  #turnMs = TURN_MS_MIN;
  #tripMs = 0;

  constructor(channel: ControlChannel, clock: Clock, peerIds: () => readonly string[]) {
    this.#channel = channel;
    this.#clock = clock;
    this.#peerIds = peerIds;
    channel.add<Fields>({
      collect: () => {
        const pauses = [...this.#asked];
        this.#asked.clear();
        const tripMs = Math.round(this.#tripMs);
        return { ...(pauses.length > 0 && { pauses }), ...(tripMs > 0 && { tripMs }) };
      },
      receive: ({ server, pauses = [], tripMs = 0 }) => {
        this.#told(server, Number(tripMs) || 0);
        if (server === channel.serverId) return;
        for (const [partition, pauseMs] of pauses) {
          const traffic = this.#traffic.get(partition);
          if (traffic)
            traffic.pausedUntilMs = clock.monotonicMs() + Math.min(pauseMs, PAUSE_MS_MAX);
        }
      },
      onGap() {},
    });
  }

  trafficOf(partition: string): Traffic {
    const traffic = new Traffic(partition);
    this.#traffic.set(partition, traffic);
    return traffic;
  }

  /** A batch of another server has arrived. */
  sawOther(traffic: Traffic): void {
    const nowMs = this.#clock.monotonicMs();
    const gapMs = Math.min(nowMs - traffic.lastMs, 2 * CROWDED_TURNS * this.#turnMs);
    traffic.gapMs += WEIGHT * (gapMs - traffic.gapMs);
    traffic.lastMs = nowMs;
  }

  /** A batch of this server has come back after this time. */
  sawOwn(traffic: Traffic, tripMs: number): void {
    traffic.ownMs = this.#clock.monotonicMs();
    this.#tripMs += WEIGHT * (Math.min(tripMs, TURN_MS_MAX) - this.#tripMs);
  }

  askFor({ name }: Traffic, pauseMs: number): void {
    this.#asked.set(name, Math.ceil(pauseMs));
    this.#channel.send();
  }

  /** How long this server should leave the partition to others, because they have asked for that or have their turn. */
  waitMs(traffic: Traffic): number {
    if (traffic.lastMs === -Infinity && traffic.pausedUntilMs === -Infinity) return 0;
    const nowMs = this.#clock.monotonicMs();
    return Math.max(0, traffic.pausedUntilMs - nowMs) || this.#untilTurnMs(traffic, nowMs);
  }

  /** How long it is until this server's turn. One batch may begin in the first half of a turn. */
  #untilTurnMs({ lastMs, gapMs, ownMs }: Traffic, nowMs: number): number {
    const peerIds = this.#peerIds();
    if (peerIds.length === 0) return 0;
    const turnMs = this.#turnMs;
    const roundMs = (peerIds.length + 1) * turnMs;
    if (Math.max(gapMs, nowMs - lastMs) > CROWDED_TURNS * turnMs) return 0;
    // A server that rarely writes crowds nobody, so a single busy one would not leave it its turn.
    if (nowMs - ownMs > CROWDED_TURNS * turnMs + roundMs) return 0;
    const earlier = peerIds.filter((id) => id < this.#channel.serverId).length;
    const sinceMs = (this.#clock.wallTimeMs() + roundMs - earlier * turnMs) % roundMs;
    return sinceMs < turnMs / 2 && nowMs - ownMs > turnMs ? 0 : roundMs - sinceMs;
  }

  #told(server: string, tripMs: number): void {
    const trips = this.#toldTripsMs.set(server, tripMs);
    const ids = [this.#channel.serverId, ...this.#peerIds()];
    for (const id of trips.keys()) if (!ids.includes(id)) trips.delete(id);
    // A power of two, so that it rarely changes.
    const wantedMs = 2 ** Math.ceil(Math.log2(1.5 * Math.max(1, ...trips.values())));
    this.#turnMs = Math.min(Math.max(wantedMs, TURN_MS_MIN), TURN_MS_MAX);
  }
}
