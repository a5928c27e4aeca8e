/**
 * Sends the Fetch requests for `readTopic`, which reads a topic without a consumer group. Each call of `fetchRound`
 * fetches once from the leaders of the given partitions, in parallel and with one request per broker.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol/core';
import { addTo } from '../support/add-to.ts';
import { fetchApi } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { prepareCodecs } from '../records/codecs.ts';
import { Fetched } from '../consumer/fetched.ts';
import { BrokerError, ClientError, check, isRetriable } from '../errors/errors.ts';

export interface Position {
  readonly partition: number;
  next: number;
  /** The offset at which reading stops; undefined for never. */
  readonly end: number | undefined;
}

export interface FetchOptions {
  readonly topic: string;
  readonly connectionName: string;
  readonly signal?: AbortSignalLike;
  /** How long a broker that has no new records may wait before it answers. */
  readonly maxWaitMs?: number;
  readonly maxBytes?: number;
  readonly partitionMaxBytes?: number;
}

export interface FetchedPartition {
  readonly position: Position;
  readonly fetched: Fetched;
}

const MAX_WAIT_MS = 500;
const MAX_BYTES = 50 * 1024 * 1024;
const PARTITION_MAX_BYTES = 1024 * 1024;
const READ_UNCOMMITTED = 0;

/**
 * Rejects if a retry would not help, or if no partition can be read. As long as one can be read, the others are tried
 * again in the next round.
 */
export async function fetchRound(
  cluster: Cluster,
  positions: readonly Position[],
  options: FetchOptions,
): Promise<readonly FetchedPartition[]> {
  const { topic, connectionName, maxWaitMs = MAX_WAIT_MS, maxBytes = MAX_BYTES } = options;
  const { partitionMaxBytes = PARTITION_MAX_BYTES } = options;
  const byPartition = new Map(positions.map((position) => [position.partition, position]));
  let failure: unknown;
  let isAnyRead = false;
  const retryLater = (error: unknown): void => {
    if (!isRetriable(error)) throw error;
    failure ??= error;
  };
  const ask = (leader: number, led: readonly number[]) =>
    cluster.ask(
      leader,
      fetchApi,
      {
        maxWaitMs,
        minBytes: 1,
        maxBytes,
        isolationLevel: READ_UNCOMMITTED,
        topics: [
          {
            topic,
            partitions: led.map((partition) => ({
              partition,
              fetchOffset: byPartition.get(partition)?.next ?? 0,
              partitionMaxBytes,
            })),
          },
        ],
        forgottenTopicsData: [],
      },
      { extraMs: maxWaitMs, lane: connectionName },
    );
  const answers = await askLeaders(cluster, topic, [...byPartition.keys()], ask, retryLater);
  const results: FetchedPartition[] = [];
  for (const answer of answers) {
    check(answer.errorCode, { api: 'Fetch' });
    await prepareCodecs(cluster, answer);
    for (const { partitionIndex, errorCode, records } of answer.responses.flatMap(
      ({ partitions }) => partitions,
    )) {
      const position = byPartition.get(partitionIndex);
      if (position === undefined) continue;
      if (errorCode !== 0) {
        cluster.forgetLeaders(topic);
        const detail =
          errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
            ? `offset ${position.next} is not in the log`
            : null;
        retryLater(new BrokerError(errorCode, { topic, partition: partitionIndex, detail }));
        continue;
      }
      isAnyRead = true;
      if (records !== null) results.push({ position, fetched: new Fetched(records, null) });
    }
  }
  if (failure !== undefined && !isAnyRead) throw failure;
  return results;
}

/**
 * Asks each leader for the partitions that it leads. `failed` receives the reason why some could not be asked, and may
 * throw it.
 */
async function askLeaders<Out>(
  cluster: Cluster,
  topic: string,
  partitions: readonly number[],
  ask: (leader: number, led: readonly number[]) => Promise<Out>,
  failed: (error: unknown) => void,
): Promise<readonly Out[]> {
  if (partitions.some((partition) => cluster.leaderOf(topic, partition) === undefined))
    await cluster.metadata({ topics: [topic] });
  const led = new Map<number, number[]>();
  for (const partition of partitions) {
    const leader = cluster.leaderOf(topic, partition);
    if (leader === undefined)
      failed(new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, { topic, partition }));
    else addTo(led, leader, partition);
  }
  const answers = await Promise.all(
    [...led].map(([leader, group]) =>
      ask(leader, group).catch((error: unknown) => {
        if (error instanceof ClientError) cluster.forgetLeaders(topic);
        failed(error);
      }),
    ),
  );
  return answers.filter((answer) => answer !== undefined);
}
