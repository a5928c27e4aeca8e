/** Finds out whether a write to a room could be stored now. It does nothing until somebody asks. */
import { Admin, BrokerError } from '@odradek/client';
import { messageOf } from '@odradek/ports/errors';
import { ErrorCode } from '@odradek/protocol/core';
import type { DescribedTopic } from '../log/leader-watch.ts';
import type { ControlChannel } from '../log/control-channel.ts';
import { inTime } from '../waiting.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import { obstacleOf } from '../log/writes/obstacle.ts';
import type { Services } from '../services.ts';

/** Anybody can ask, so a result serves all who come within this time. */
const FRESH_MS = 1000;
const PATIENCE_MS = 2000;
/** After this time, a check that hangs does not keep the next one from beginning. */
const ABANDON_MS = 5000;
const PROBLEMS_MAX = 20;
/** No server listens to it. */
const PROBE_KEY = 'probe';
const MIN_IN_SYNC = 'min.insync.replicas';

export class Readiness {
  readonly #services: Services;
  readonly #probed: ControlChannel | undefined;
  #check: { readonly problems: Promise<readonly string[]>; usedUntilMs: number } | undefined;

  /**
   * @param probed - gets a test record, because a broker that has lost its cluster still describes it as it was. A
   * standalone broker in this process needs none.
   */
  constructor(services: Services, probed: ControlChannel | undefined) {
    this.#services = services;
    this.#probed = probed;
  }

  /** The logs must be open. Never rejects. */
  problems(): Promise<readonly string[]> {
    const { clock } = this.#services;
    if (this.#check === undefined || clock.monotonicMs() >= this.#check.usedUntilMs) {
      const problems = this.#find().finally(() => {
        check.usedUntilMs = clock.monotonicMs() + FRESH_MS;
      });
      const check = (this.#check = { problems, usedUntilMs: clock.monotonicMs() + ABANDON_MS });
    }
    return inTime(clock, PATIENCE_MS, this.#check.problems).catch((error: unknown) => [
      `the cluster cannot store records: ${messageOf(error)}`,
    ]);
  }

  async #find(): Promise<readonly string[]> {
    const { cluster } = this.#services;
    const logs = this.#services.logs.all().filter((log) => this.#isServed(log));
    const names = new Set(logs.map(({ partition }) => partition.client.topic));
    const { topics } = await cluster.metadata({ topics: [...names] });
    const described = await Promise.all(topics.map((topic) => this.#problemsOf(topic)));
    const problems = [...described.flat(), ...logs.flatMap((log) => obstacleOf(log) ?? [])];
    if (problems.length > 0) return problems.slice(0, PROBLEMS_MAX);
    const byLeader = new Map(
      logs.map(({ partition: { client } }) => [
        cluster.leaderOf(client.topic, client.partition),
        client,
      ]),
    );
    await Promise.all([
      ...Array.from(byLeader.values(), (client) => client.offsetAt('end')),
      this.#probed?.append(PROBE_KEY, new Uint8Array(0)),
    ]);
    return [];
  }

  /** A standby that is catching up holds up no write. */
  #isServed(log: RoomLog): boolean {
    const { shares, logs } = this.#services;
    if (shares === undefined || log === logs.state) return true;
    return shares.ownerOfPartition(log.partition.client.partition) === 'self';
  }

  async #problemsOf({ name, errorCode, partitions }: DescribedTopic): Promise<string[]> {
    const { cluster, logs } = this.#services;
    const topic = name ?? '';
    if (errorCode !== ErrorCode.NONE) return [new BrokerError(errorCode, { topic }).message];
    const used = partitions.filter((it) => it.partitionIndex < logs.partitionCountOf(topic));
    const isShort = used.some((it) => it.isrNodes.length < it.replicaNodes.length);
    const [setting] = isShort
      ? await new Admin(cluster).describeConfig({ topic }, [MIN_IN_SYNC])
      : [];
    return used.flatMap(({ partitionIndex, leaderId, isrNodes, replicaNodes, offlineReplicas }) => {
      const partition = `${topic}-${partitionIndex}`;
      const needed = Math.min(Number(setting?.value ?? 1), replicaNodes.length);
      if (leaderId < 0 || offlineReplicas.includes(leaderId)) return `${partition} has no leader`;
      return isrNodes.length < needed
        ? `${partition} has ${isrNodes.length} of the ${needed} replicas in sync that a write needs`
        : [];
    });
  }
}
