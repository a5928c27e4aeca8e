/**
 * Simulates a cluster with three brokers, one partition and one controller. The simulation injects random faults. The
 * same seed always produces the same faults. After every event, the simulation checks the rules of replication, for
 * example that committed records never change. If a rule is broken, the run ends with an error.
 */
import { NEVER, type PartitionLog } from '@odradek/log';
import type { Random } from '@odradek/ports';
import {
  ErrorCode,
  nodeId,
  type AlterPartitionResponse,
  type AssignReplicasToDirsRequest,
  type AssignReplicasToDirsResponse,
  type Input,
  type NodeId,
  type Uuid,
  type alterPartitionRequest,
} from '@odradek/protocol';
import { elrOf, type PartitionAssignment } from '@odradek/replication';
import { ClusterController } from '../../parts/cluster/controller/cluster-controller.ts';
import { initialAssignment } from '../../controller/placement.ts';
import { encodeNode } from '../../metadata/nodes.ts';
import { partitionPath, topicPath } from '../../metadata/paths.ts';
import { batchOf, valuesIn } from '../records.ts';
import { seededRandom } from '../test-broker.ts';
import { MetadataLog } from './metadata-log.ts';
import { CONTROLLER, Network } from './network.ts';
import { TOPIC, TOPIC_ID } from './broker-run.ts';
import { SimBroker } from './sim-broker.ts';
import { SimClock, settled } from './sim-clock.ts';
import type { SimCluster } from './sim-cluster.ts';

export interface SmallClusterOptions {
  readonly seed: number;
  /**
   * If false, an append is acknowledged when it is written. Then a broker only loses power while another replica has
   * everything.
   */
  readonly isFlushed: boolean;
  /**
   * When this broker starts, its disk sometimes has corrupt data, if another replica has everything. Other disks have
   * none.
   */
  readonly corruptBroker?: number;
  /** See `NetworkFaults`. Random by default. */
  readonly late?: number;
  /** Nothing is produced while a broker is down, so that it misses no records. */
  readonly isQuietWhenDown?: boolean;
}

export class Violation extends Error {
  override readonly name = 'Violation';
}

interface Committed {
  readonly value: string;
}

const BROKERS = [1, 2, 3].map(nodeId);

export class SmallCluster implements SimCluster {
  readonly clock = new SimClock();
  readonly random: Random;
  readonly network: Network;
  readonly metadata = new MetadataLog();
  readonly brokers: readonly SimBroker[];
  readonly minInsyncReplicas = 2;
  readonly history: string[] = [];
  acknowledged = 0;
  readonly #options: SmallClusterOptions;
  readonly #controller: ClusterController;
  /** The committed records by offset. A record that was once below a high watermark must never change. */
  readonly #ledger: Committed[] = [];
  readonly #acknowledged = new Map<number, string>();
  readonly #seen = new Map<NodeId, { run: number; highWatermark: number }>();
  readonly #leaders = new Map<number, NodeId>();
  /** Brokers that have crashed although their logs are not flushed, and that are not in sync again. */
  readonly #outOfSync = new Set<NodeId>();
  #produced = 0;
  #violation: Violation | undefined;

  constructor(options: SmallClusterOptions) {
    this.#options = options;
    this.random = seededRandom(options.seed);
    this.network = new Network(this.clock, seededRandom(options.seed + 1_000_003));
    this.#controller = new ClusterController({
      quorum: this.metadata as unknown as ConstructorParameters<
        typeof ClusterController
      >[0]['quorum'],
      image: this.metadata.image,
      policy: {
        minInsyncReplicas: () => this.minInsyncReplicas,
        isUncleanElectionEnabled: () => false,
      },
      clock: this.clock,
      random: seededRandom(options.seed),
      heartbeatTimes: () => ({ sessionTimeoutMs: 500, linkLossTimeoutMs: 200 }),
      metadataOffset: () => this.metadata.endOffset,
      askLogInfo: (node) =>
        this.network
          .ask(CONTROLLER, node, () => this.brokers[node - 1]!.logInfo())
          .catch(() => new Map()),
    });
    const config = options.isFlushed ? {} : { flushMessages: NEVER, flushMs: NEVER };
    this.brokers = BROKERS.map(
      (id) => new SimBroker(id, this, seededRandom(options.seed * 31 + id), config),
    );
    this.metadata.onCommitted.push(() => {
      for (const broker of this.brokers) broker.metadataGrew();
      this.trace(() => `metadata ${JSON.stringify(this.assignment)}`);
    });
  }

  get assignment(): PartitionAssignment | undefined {
    return this.metadata.image.partition(TOPIC, 0);
  }

  trace(line: string | (() => string)): void {
    this.history.push(`${this.clock.nowMs.toFixed(0)} ${typeof line === 'string' ? line : line()}`);
  }

  /** Starts all brokers, creates the topic, and waits until all replicas are in sync. */
  async begin(): Promise<void> {
    for (const broker of this.brokers) broker.start();
    void this.#fenceTheSilent();
    await this.run(600);
    await this.metadata.propose([
      {
        op: 'create',
        path: topicPath(TOPIC),
        value: encodeNode({ topicId: TOPIC_ID, partitionCount: 1 }),
      },
      {
        op: 'create',
        path: partitionPath(TOPIC, 0),
        value: encodeNode(initialAssignment(BROKERS)),
      },
    ]);
    await this.run(300);
  }

  /** Advances the clock, and checks the invariants after each event. */
  async run(ms: number): Promise<void> {
    const untilMs = this.clock.nowMs + ms;
    for (;;) {
      const isMore = this.clock.step(untilMs);
      await settled();
      await this.#check();
      if (!isMore) return;
    }
  }

  /** Injects random faults for this time. */
  async injectFaults(ms: number): Promise<void> {
    const untilMs = this.clock.nowMs + ms;
    Object.assign(this.network.faults, {
      lost: this.random.uint32() % 40,
      duplicated: this.random.uint32() % 40,
      late: this.#options.late ?? (this.random.uint32() % 2 === 0 ? this.random.uint32() % 200 : 0),
      delayMsMax: 5 + (this.random.uint32() % 40),
    });
    while (this.clock.nowMs < untilMs) {
      this.#event();
      await this.run(1 + (this.random.uint32() % (this.random.uint32() % 2 === 0 ? 12 : 160)));
    }
  }

  /** Ends the faults and starts all brokers. Fails unless all replicas are in sync and equal at the end. */
  async recover(): Promise<void> {
    this.trace('no more faults');
    this.network.heal();
    await this.run(100);
    for (const broker of this.brokers) if (broker.mayStart) broker.start();
    const isWhole = (): boolean => this.assignment?.isr.length === BROKERS.length;
    for (let tries = 0; tries < 100 && !isWhole(); tries++) await this.run(200);
    if (!isWhole()) throw this.#fail(`the ISR is still ${this.assignment?.isr.join()}`);
    const before = this.acknowledged;
    for (let tries = 0; tries < 20 && this.acknowledged === before; tries++) {
      this.produce();
      await this.run(200);
    }
    if (this.acknowledged === before) throw this.#fail('nothing can be produced');
    const areEqual = (): boolean => {
      const logs = this.brokers.map((it) => it.log);
      return logs.every((it) => it?.highWatermark === logs[0]?.logEndOffset);
    };
    for (let tries = 0; tries < 100 && !areEqual(); tries++) await this.run(200);
    if (!areEqual()) throw this.#fail('the replicas do not become equal');
    await this.#compareLogs();
  }

  /** Produces to every broker that assumes that it is the leader. There may be two of them, or none. */
  produce(): void {
    for (const broker of this.brokers) {
      const { replica } = broker;
      if (replica?.role !== 'leader') continue;
      const value = `v${this.#produced++}`;
      const request = { records: batchOf([value]), acks: -1, origin: 'client' } as const;
      let at = -1;
      const outcome = replica.append(request, (errorCode) => {
        if (errorCode !== ErrorCode.NONE) return;
        this.acknowledged++;
        this.#acknowledged.set(at, value);
        this.trace(`${broker.nodeId} acknowledges ${value} at ${at}`);
      });
      if (outcome.status !== 'refused') {
        at = outcome.baseOffset;
        this.trace(`${broker.nodeId} appends ${value} at ${at}`);
      }
    }
  }

  // The requests of brokers to the controller.

  /** Requests of a process that has ended are not handled: its connections are closed. */
  async register(id: NodeId, run: number, cleanEpoch: number): Promise<number> {
    if (this.brokers[id - 1]!.runs !== run) return -1;
    const result = await this.#controller.register({
      nodeId: id,
      directoryId: `${id}` as Uuid,
      processId: `${id}/${run}` as Uuid,
      // With even seeds broker 3 has no listeners, like a broker in a browser's tab. It is elected only if no other
      // replica can lead.
      listeners:
        id === 3 && this.#options.seed % 2 === 0 ? [] : [{ name: 'WS', host: `${id}`, port: 1 }],
      rack: null,
      previousBrokerEpoch: cleanEpoch,
    });
    this.trace(`${id} registers: ${result.ok ? result.value : result.message}`);
    if (!result.ok) return -1;
    return result.value;
  }

  async heartbeat(request: Parameters<ClusterController['heartbeat']>[0]): Promise<ErrorCode> {
    const result = await this.#controller.heartbeat(request);
    return result.ok ? ErrorCode.NONE : result.errorCode;
  }

  async alterPartition(
    request: Input<typeof alterPartitionRequest>,
  ): Promise<AlterPartitionResponse> {
    const topics = request.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((it) => ({
        ...it,
        newIsr: it.newIsr ?? [],
        newIsrWithEpochs: (it.newIsrWithEpochs ?? []).map((member) => ({
          brokerId: member.brokerId,
          brokerEpoch: member.brokerEpoch ?? -1,
        })),
        leaderRecoveryState: 0,
      })),
    }));
    const result = await this.#controller.alterPartition({
      brokerId: request.brokerId,
      brokerEpoch: request.brokerEpoch ?? -1,
      topics,
    });
    this.trace(
      () =>
        `${request.brokerId} requests ${JSON.stringify(request.topics[0]?.partitions)}: ${JSON.stringify(result)}`,
    );
    return result.ok
      ? result.value
      : { throttleTimeMs: 0, errorCode: result.errorCode, topics: [] };
  }

  async assignReplicas(
    request: AssignReplicasToDirsRequest,
  ): Promise<AssignReplicasToDirsResponse> {
    const result = await this.#controller.assignReplicasToDirs(request);
    this.trace(`${request.brokerId} reports its directory: ${JSON.stringify(result)}`);
    return result.ok
      ? result.value
      : { throttleTimeMs: 0, errorCode: result.errorCode, directories: [] };
  }

  async #fenceTheSilent(): Promise<void> {
    for (;;) {
      await this.clock.sleep(50);
      const fenced = await this.#controller.fenceSilent();
      if (fenced.length > 0) this.trace(`fenced ${fenced.join()}`);
      void this.#controller.runUncleanRecovery();
    }
  }

  #event(): void {
    const draw = this.random.uint32() % 100;
    const broker = this.brokers[this.random.uint32() % BROKERS.length]!;
    if (draw < 52) {
      if (this.#options.isQuietWhenDown && this.brokers.some((it) => !it.isUp)) return;
      for (let more = this.random.uint32() % 10; more >= 0; more--) this.produce();
    } else if (draw < 60) this.#crash(broker, true);
    else if (draw < 63) this.#crash(broker, false);
    else if (draw < 67) this.#crashAll();
    else if (draw < 80) this.#startOne();
    else if (draw < 83 && broker.isUp) {
      this.trace(`${broker.nodeId} stops`);
      void broker.stop();
    } else if (draw < 92) this.#cut(broker);
    else if (draw < 97) {
      this.trace('the network heals');
      this.network.heal();
    } else {
      const topicPartitions = [{ topic: TOPIC, partitions: [0] }];
      void this.#controller.electLeaders({ electionType: 0, topicPartitions });
    }
  }

  #crash(broker: SimBroker, isPower: boolean): void {
    if (!broker.isUp) return;
    if (!this.#options.isFlushed) {
      // Only one replica at a time may stop uncleanly: otherwise no replica would be certain to have everything.
      if ([...this.#outOfSync].some((it) => it !== broker.nodeId)) return;
      if (this.brokers.some((it) => !it.isUp && it !== broker)) return;
      this.#outOfSync.add(broker.nodeId);
    }
    this.trace(`${broker.nodeId} ${isPower ? 'loses power' : 'is killed'}`);
    broker.crash(isPower);
  }

  #crashAll(): void {
    if (!this.#options.isFlushed) return;
    this.trace('all lose power');
    for (const broker of this.brokers) if (broker.isUp) broker.crash(true);
  }

  #startOne(): void {
    const down = this.brokers.filter((it) => it.mayStart);
    const broker = down[this.random.uint32() % Math.max(1, down.length)];
    if (broker === undefined) return;
    // Another replica must have everything, because corrupt records are copied from it.
    const others = [
      ...(this.assignment?.isr ?? []),
      ...(this.assignment ? elrOf(this.assignment) : []),
    ];
    const mayCorrupt =
      broker.nodeId === this.#options.corruptBroker && others.some((it) => it !== broker.nodeId);
    if (mayCorrupt && this.random.uint32() % 2 === 0) {
      const isCorrupt = broker.corruptLog((this.random.uint32() % 1000) / 1000);
      if (isCorrupt) this.trace(`${broker.nodeId} has a corrupt bit`);
    }
    this.trace(`${broker.nodeId} starts`);
    broker.start();
  }

  #cut(broker: SimBroker): void {
    const from = broker.nodeId;
    const others = [CONTROLLER, ...BROKERS].filter((it) => it !== from);
    const shape = this.random.uint32() % 4;
    const chosen = shape === 0 ? others : [others[this.random.uint32() % others.length]!];
    this.trace(`${from} is cut off from ${chosen.join()}${shape === 1 ? ', one way' : ''}`);
    for (const other of chosen) {
      this.network.cut(from, other);
      if (shape !== 1) this.network.cut(other, from);
    }
  }

  async #check(): Promise<void> {
    if (this.#violation !== undefined) throw this.#violation;
    const { assignment } = this;
    if (assignment === undefined) return;
    for (const id of this.#outOfSync) {
      const back = this.brokers[id - 1]!;
      if (assignment.isr.includes(id) && back.isUp && back.runs > 0 && this.#isRegistered(back)) {
        this.#outOfSync.delete(id);
      }
    }
    for (const broker of this.brokers) {
      const { log, replica } = broker;
      if (log === undefined || replica === undefined || replica.role === 'loading') continue;
      await this.#checkCommitted(broker, log);
      const isCandidate =
        assignment.isr.includes(broker.nodeId) || elrOf(assignment).includes(broker.nodeId);
      // A replica that may be elected has every committed record, if the controller has registered its current run.
      if (isCandidate && this.#isRegistered(broker) && log.logEndOffset < this.#ledger.length) {
        throw this.#fail(
          `${broker.nodeId} may be elected with ${log.logEndOffset} records, ${this.#ledger.length} were committed`,
        );
      }
      const { leadership } = replica;
      if (leadership === undefined) continue;
      const epoch = leadership.assignment.leaderEpoch;
      const known = this.#leaders.get(epoch);
      if (known !== undefined && known !== broker.nodeId) {
        throw this.#fail(`${known} and ${broker.nodeId} lead in epoch ${epoch}`);
      }
      this.#leaders.set(epoch, broker.nodeId);
      if (epoch !== assignment.leaderEpoch || assignment.leader !== broker.nodeId) continue;
      // The leader waits for every replica that may be elected.
      const missing = assignment.isr.filter((it) => !leadership.isr.maximal.includes(it));
      if (missing.length > 0 && leadership.assignment.partitionEpoch <= assignment.partitionEpoch) {
        throw this.#fail(`the leader does not wait for ${missing.join()}, which is in the ISR`);
      }
      if (log.logEndOffset < this.#ledger.length) {
        throw this.#fail(
          `${broker.nodeId} leads with ${log.logEndOffset} records, ${this.#ledger.length} were committed`,
        );
      }
    }
    for (const [at, value] of this.#acknowledged) {
      if (this.#ledger[at]?.value !== value) {
        throw this.#fail(`${value} was acknowledged at ${at}, where ${this.#ledger[at]?.value} is`);
      }
      this.#acknowledged.delete(at);
    }
  }

  #isRegistered(broker: SimBroker): boolean {
    const registered = this.metadata.image.brokers.get(broker.nodeId);
    return registered?.processId === (`${broker.nodeId}/${broker.runs}` as Uuid);
  }

  /** The high watermark never decreases, and the records below it are equal on all brokers and never change. */
  async #checkCommitted(broker: SimBroker, log: PartitionLog): Promise<void> {
    const { highWatermark } = log;
    let seen = this.#seen.get(broker.nodeId);
    if (seen === undefined || seen.run !== broker.runs) {
      seen = { run: broker.runs, highWatermark: log.logStartOffset };
      this.#seen.set(broker.nodeId, seen);
    }
    if (highWatermark < seen.highWatermark) {
      throw this.#fail(
        `the high watermark of ${broker.nodeId} went from ${seen.highWatermark} back to ${highWatermark}`,
      );
    }
    if (highWatermark === seen.highWatermark) return;
    const values = await valuesOf(log, seen.highWatermark, highWatermark);
    values.forEach((value, i) => {
      const at = seen.highWatermark + i;
      const known = this.#ledger[at];
      if (known === undefined) this.#ledger[at] = { value };
      else if (known.value !== value) {
        throw this.#fail(
          `${broker.nodeId} has ${value} committed at ${at}, where ${known.value} was`,
        );
      }
    });
    seen.highWatermark = highWatermark;
  }

  async #compareLogs(): Promise<void> {
    const logs = this.brokers.map((it) => it.log!);
    const mark = Math.max(...logs.map((it) => it.highWatermark));
    for (const log of logs) {
      const values = await valuesOf(log, 0, mark);
      const expected = this.#ledger.slice(0, mark).map((it) => it.value);
      if (values.join() !== expected.join()) throw this.#fail('the replicas are not equal');
    }
  }

  #fail(what: string): Violation {
    const at = this.brokers.map((it) => it.describe()).join('; ');
    this.#violation ??= new Violation(
      `seed ${this.#options.seed}, ${this.clock.nowMs} ms: ${what} (${at}; ${JSON.stringify(this.assignment)})`,
    );
    return this.#violation;
  }
}

const valuesOf = async (log: PartitionLog, from: number, to: number): Promise<string[]> => {
  const values: string[] = [];
  for (let at = from; at < to;) {
    const read = await log.read(at as never, {
      maxBytes: 1 << 20,
      atLeastOneBatch: true,
      below: to as never,
    });
    if (read.status !== 'ok' || read.sizeBytes === 0) break;
    for (const bytes of read.records) values.push(...valuesIn(bytes));
    at = read.nextOffset;
  }
  return values;
};
