import { buildBatch, crc32cJs, offset } from '@odradek/protocol';
import { TopicSeals } from '@odradek/protocol/seal';
import { expect, it } from 'vitest';
import { remainsOf } from './remains.ts';

it('says that a record is gone only if it has seen the gap', async () => {
  const present = [3, 4, 7, 12, 13];
  const batchAt = (at: number): Uint8Array =>
    buildBatch({
      records: [{ key: null, value: null, timestampMs: 1 }],
      baseOffset: offset(at),
      crc32c: crc32cJs,
    });
  const partition = {
    ...{ logStart: 1, nextOffset: 14, hasRows: true, seals: new TopicSeals('t') },
    changes: { pause: async () => {} },
    client: {
      cluster: { nodeIds: [1], host: { crc32c: crc32cJs } },
      read: async (from: number) => ({ records: batchAt(present.find((at) => at >= from)!) }),
    },
  };
  const { count, lacks } = await remainsOf(partition as never);
  expect([count, [...Array(20).keys()].filter(lacks)]).toEqual([5, [1, 2, 5, 6, 8, 9, 10, 11]]);
});
