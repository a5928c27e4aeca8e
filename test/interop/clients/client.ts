/**
 * The interface through which records.test.ts writes and reads records with different Kafka clients. Each client has an
 * adapter in this folder that implements the interface.
 */
import type { CompressionName } from '@odradek/ports';
import type { CaseName, Sample } from '../record-cases.ts';

export type Codec = CompressionName | 'none';

/** A Kafka client that can write and read test records. */
export interface RecordClient {
  readonly codecs: readonly Codec[];
  /** Cases from record-cases.ts that this client cannot write. */
  readonly cannotWrite: readonly CaseName[];
  /** Writes the samples in this order, as one batch. */
  write(topic: string, codec: Codec, samples: readonly Sample[]): Promise<void>;
  /** Reads `count` records from the beginning. */
  read(topic: string, count: number): Promise<readonly (Sample & { timestampMs: number })[]>;
}
