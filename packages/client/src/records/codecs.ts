/**
 * Loads compression codecs on demand. In a browser, a codec may have to be downloaded. Compression and decompression
 * are synchronous and cannot wait for a download, so the client loads the codec before it compresses or decompresses a
 * batch.
 */
import { batchesIn } from '@odradek/protocol/core';
import type { CompressionName, FetchResponse } from '@odradek/protocol';
import type { Cluster } from '../cluster/cluster.ts';
import { ClientClosed, CodecUnavailable, asError } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';

/**
 * How long the client tries to load a codec. A page may be offline for a while, so the client tries more than once. But
 * if the file is missing, the program should not wait for all of `retry.timeoutMs`.
 */
const LOADING_MS_MAX = 10_000;

/** The parts of a cluster that are needed here. */
type CodecUser = Pick<Cluster, 'host' | 'retry' | 'isClosed'>;

/** Resolves when the codec can be used. Rejects with `CodecUnavailable` after several attempts. */
export function prepareCodec(user: CodecUser, codec: CompressionName): Promise<void> {
  const { host, retry } = user;
  const policy = { ...retry, timeoutMs: Math.min(retry.timeoutMs, LOADING_MS_MAX) };
  return withRetries(host, policy, async () => {
    if (user.isClosed) throw new ClientClosed('the client is closed');
    try {
      await host.compression.prepare?.(codec);
    } catch (cause) {
      throw new CodecUnavailable(
        `the codec ${codec} cannot be loaded: check the network and the file of the codec (${asError(cause).message})`,
        { cause },
      );
    }
  });
}

/** The response to Fetch or ShareFetch. */
interface FetchedBatches {
  readonly responses: readonly {
    readonly partitions: readonly Pick<PartitionData, 'records'>[];
  }[];
}

type PartitionData = FetchResponse['responses'][number]['partitions'][number];

/** Loads the codecs of all fetched batches. Resolves immediately on a host that has its codecs built in. */
export async function prepareCodecs(user: CodecUser, { responses }: FetchedBatches): Promise<void> {
  if (user.host.compression.prepare === undefined) return;
  const used = new Set<CompressionName>();
  for (const { partitions } of responses)
    for (const { records } of partitions)
      for (const batch of batchesIn(records ?? new Uint8Array(0)))
        if (batch.compression !== undefined) used.add(batch.compression);
  for (const codec of used) await prepareCodec(user, codec);
}
