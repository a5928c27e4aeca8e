/**
 * Limits how fast brokers copy records for a reassignment (KIP-73). The limits come from Kafka's configuration keys:
 *
 * - `leader.replication.throttled.rate` limits how many bytes per second a broker sends to other replicas.
 * - `follower.replication.throttled.rate` limits how many bytes per second a broker fetches.
 * - The topic-level settings `leader.replication.throttled.replicas` and `follower.replication.throttled.replicas` list
 *   the replicas to which these limits apply.
 *
 * In-sync replicas are never throttled, because the leader waits for them before it acknowledges records (acks=all).
 */
import type { Clock } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import { ReplicationQuota } from '@odradek/replication';
import { UNLIMITED } from '../../config/index.ts';
import type { Settings } from '../../config/settings.ts';

const LEADER = {
  replicas: 'leader.replication.throttled.replicas',
  rate: 'leader.replication.throttled.rate',
} as const;
const FOLLOWER = {
  replicas: 'follower.replication.throttled.replicas',
  rate: 'follower.replication.throttled.rate',
} as const;

type SideKeys = typeof LEADER | typeof FOLLOWER;

/** The throttled partitions of a topic; `all` if the list contains `*`. */
type Throttled = 'all' | ReadonlySet<number>;

export class ThrottleSide {
  readonly #keys: SideKeys;
  readonly #nodeId: NodeId;
  readonly #settings: Settings;
  readonly #quota: ReplicationQuota;
  /**
   * By the list of throttled replicas in a topic's configuration. If the configuration changes, the list is a new
   * object.
   */
  readonly #known = new WeakMap<readonly string[], Throttled>();
  #rate = UNLIMITED;

  constructor(
    keys: SideKeys,
    nodeId: NodeId,
    settings: Settings,
    clock: Pick<Clock, 'monotonicMs'>,
  ) {
    this.#keys = keys;
    this.#nodeId = nodeId;
    this.#settings = settings;
    this.#quota = new ReplicationQuota(clock, Infinity);
  }

  get quota(): ReplicationQuota {
    const rate = this.#settings.broker[this.#keys.rate];
    if (rate !== this.#rate) {
      this.#rate = rate;
      this.#quota.bytesPerSecond = rate === UNLIMITED ? Infinity : rate;
    }
    return this.#quota;
  }

  isThrottled(topic: string, partition: number): boolean {
    const list = this.#settings.topic(topic)[this.#keys.replicas];
    if (list.length === 0) return false;
    let throttled = this.#known.get(list);
    if (throttled === undefined) {
      throttled = partitionsOf(list, this.#nodeId);
      this.#known.set(list, throttled);
    }
    return throttled === 'all' || throttled.has(partition);
  }
}

export class ReplicationThrottle {
  readonly leader: ThrottleSide;
  readonly follower: ThrottleSide;

  constructor(nodeId: NodeId, settings: Settings, clock: Pick<Clock, 'monotonicMs'>) {
    this.leader = new ThrottleSide(LEADER, nodeId, settings, clock);
    this.follower = new ThrottleSide(FOLLOWER, nodeId, settings, clock);
  }
}

/** Entries have the form `partition:broker`. */
const partitionsOf = (list: readonly string[], nodeId: NodeId): Throttled =>
  list.includes('*')
    ? 'all'
    : new Set(
        list
          .map((it) => it.split(':'))
          .filter(([, broker]) => Number(broker) === nodeId)
          .map(([partition]) => Number(partition)),
      );
