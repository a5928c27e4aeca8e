/**
 * Stops the clients of a gateway (a proxy for a Kafka cluster) from using topics that are being moved to another
 * cluster. The setting `odradek.gateway.paused.topics` selects the topics to pause. Producers get a retriable error.
 * Members of consumer groups get new assignments without the paused topics, so they commit their offsets and stop
 * reading those topics.
 */
import { withoutTopics } from '@odradek/coordinator/consumer-protocol';
import {
  ApiKey,
  ErrorCode,
  type ConsumerGroupDescribeResponse,
  type ConsumerGroupHeartbeatResponse,
} from '@odradek/protocol';
import { CLOSE_CONNECTION } from '../handlers/handler.ts';
import { nameSelector } from '../metadata/topic-patterns.ts';
import type { Call } from './forwarder.ts';
import { keyOf, type KnownCluster } from './known-cluster.ts';
import { topicsIn } from './leaders.ts';
import { copiedRecords } from '../parts/cluster/index.ts';
import { refusedPart, type Fields } from '../parts/security/index.ts';

type Assignment = ConsumerGroupHeartbeatResponse['assignment'];

/**
 * The number of members that the gateway remembers. A member that the gateway has forgotten gets its assignment once
 * more.
 */
const MEMBERS_MAX = 100_000;

const REFUSAL = {
  errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
  errorMessage:
    'the topic is paused while it moves to another cluster (odradek.gateway.paused.topics)',
};

export class PausedTopics {
  readonly #cluster: KnownCluster;
  readonly #isPaused: (topic: string) => boolean;
  /**
   * Members that have got an assignment from this gateway. All other members may still have partitions of paused
   * topics.
   */
  readonly #members = new Set<string>();

  constructor(cluster: KnownCluster, patterns: readonly string[]) {
    this.#cluster = cluster;
    this.#isPaused = nameSelector(patterns);
  }

  /** Refuses the records for paused topics, and sends the other records. */
  async produce(call: Call, send: (call: Call) => unknown): Promise<unknown> {
    const missing = this.#cluster.missingIn(topicsIn(call));
    // The records of a client are valid only during this call.
    const { request } =
      missing === undefined ? call : { request: copiedRecords(ApiKey.Produce, call.request) };
    if (missing !== undefined) await this.#cluster.learn(missing);
    const topics = request['topicData'] as readonly Fields[];
    const paused = topics.filter((it) => this.#has(it));
    if (paused.length === 0) return send({ ...call, request });
    if (request['acks'] === 0) return CLOSE_CONNECTION;
    const refused = paused.map((it) =>
      refusedPart(call.api.response as never, 'responses', it, REFUSAL),
    );
    if (paused.length === topics.length) return { throttleTimeMs: 0, responses: refused };
    const topicData = topics.filter((it) => !paused.includes(it));
    const answer = await send({ ...call, request: { ...request, topicData } });
    if (typeof answer !== 'object') return answer;
    const { responses } = answer as { readonly responses: readonly Fields[] };
    return { ...answer, responses: [...responses, ...refused] };
  }

  /** Makes a member join again, so that it gets an assignment. */
  heartbeat({ request }: Call, answer: Fields): Fields {
    return answer['errorCode'] === ErrorCode.NONE && !this.#knows(request['memberId'])
      ? { ...answer, errorCode: ErrorCode.REBALANCE_IN_PROGRESS }
      : answer;
  }

  syncGroup({ request }: Call, answer: Fields): Fields {
    if (answer['errorCode'] !== ErrorCode.NONE) return answer;
    this.#remember(request['memberId']);
    const assignment = withoutTopics(answer['assignment'] as Uint8Array, this.#isPaused);
    return { ...answer, assignment };
  }

  /**
   * Removes paused topics from the assignment in a heartbeat response. The cluster sends an assignment only when it has
   * changed. If the gateway has not seen the member's assignment yet, it asks the cluster with `describe`.
   */
  async consumerHeartbeat(
    { request }: Call,
    answer: Fields,
    describe: () => Promise<Fields>,
  ): Promise<Fields> {
    if (answer['errorCode'] !== ErrorCode.NONE || (request['memberEpoch'] as number) < 0)
      return answer;
    const memberId = answer['memberId'] ?? request['memberId'];
    let assignment = answer['assignment'] as Assignment;
    if (assignment === null && !this.#knows(memberId)) {
      const { groups } = (await describe()) as unknown as ConsumerGroupDescribeResponse;
      const member = groups[0]?.members.find((it) => it.memberId === memberId);
      // The next heartbeat tries again.
      if (member === undefined) return answer;
      ({ assignment } = member);
    }
    const missing = this.#cluster.missingIn((assignment?.topicPartitions ?? []).map(keyOf));
    if (missing !== undefined) await this.#cluster.learn(missing);
    // While a topic is unknown, each heartbeat asks for the assignment again.
    if (missing === undefined || this.#cluster.missingIn(missing) === undefined)
      this.#remember(memberId);
    else this.#members.delete(memberId as string);
    if (assignment === null) return answer;
    const topicPartitions = assignment.topicPartitions.filter(
      (it) => !this.#has(it as unknown as Fields),
    );
    return { ...answer, assignment: { topicPartitions } };
  }

  /** An unknown id may belong to a paused topic, so it counts as paused. */
  #has(topic: Fields): boolean {
    const key = keyOf(topic);
    const name = 'name' in key ? key.name : this.#cluster.topic(key)?.name;
    return name === undefined || this.#isPaused(name);
  }

  #knows(memberId: unknown): boolean {
    return this.#members.has(memberId as string);
  }

  #remember(memberId: unknown): void {
    this.#members.add(memberId as string);
    if (this.#members.size > MEMBERS_MAX)
      this.#members.delete(this.#members.values().next().value!);
  }
}
