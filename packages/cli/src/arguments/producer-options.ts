/** Options of the commands that send records. */
import type { CompressionName } from '@odradek/protocol';

export const CODECS = ['gzip', 'snappy', 'lz4', 'zstd', 'none'] as const;
export const ACKS = ['all', '1', '0'] as const;

export interface SendOptions {
  readonly compression?: (typeof CODECS)[number];
  readonly acks?: (typeof ACKS)[number];
}

/** Converts these options to options of the client's Producer. */
export const producerSettings = ({
  acks = 'all',
  compression,
}: SendOptions): {
  readonly acks: 'all' | 0 | 1;
  readonly compression: CompressionName | undefined;
} => ({
  acks: acks === 'all' ? 'all' : acks === '1' ? 1 : 0,
  compression: compression === 'none' ? undefined : compression,
});
