/**
 * Tests the offset at which a consumer resumes, and the offsets that the consumer commits. The tests run with KafkaJS
 * and with its replacement `odradek/kafkajs`.
 */
import { describe, expect, it } from 'vitest';
import { until } from '../../support/until.ts';
import { values } from './library-tools.ts';
import type { LibraryTools } from './library-tools.ts';

export function positionTests({
  topicWith,
  send,
  consumerOf,
  started,
  committedOf,
}: LibraryTools): void {
  describe('a consumer', () => {
    it('delivers the unresolved messages of a batch again', async () => {
      const topic = await topicWith('unresolved', 5);
      const consumer = consumerOf(topic);
      const seen: string[] = [];
      await started(consumer, [topic], {
        eachBatchAutoResolve: false,
        eachBatch: async ({ batch, resolveOffset }) => {
          for (const { value, offset } of batch.messages.slice(0, 2)) {
            seen.push(value!.toString());
            resolveOffset(offset);
          }
        },
      });
      await until(() => seen.length >= 5);
      await consumer.disconnect();
      expect(seen).toEqual(values(5));
      expect(await committedOf(topic, topic)).toEqual(['5']);
    });

    it('continues from an earlier offset after a seek', async () => {
      const topic = await topicWith('seek', 4);
      const consumer = consumerOf(topic);
      const seen: string[] = [];
      const stale: boolean[] = [];
      await started(consumer, [topic], {
        eachBatch: async ({ batch, isStale, resolveOffset }) => {
          for (const { value, offset } of batch.messages) {
            if (isStale()) break;
            seen.push(value!.toString());
            resolveOffset(offset);
            if (offset === '3' && seen.length === 4) {
              consumer.seek({ topic, partition: 0, offset: '2' });
              stale.push(isStale());
            }
          }
        },
      });
      await until(() => seen.length === 6);
      await consumer.disconnect();
      expect(seen).toEqual(['0', '1', '2', '3', '2', '3']);
      expect(stale).toEqual([true]);
    });

    it('can pause from a handler, and continues with the next message', async () => {
      const topic = await topicWith('pause', 4);
      const consumer = consumerOf(topic);
      const seen: string[] = [];
      let resume: (() => void) | undefined;
      await started(consumer, [topic], {
        eachMessage: async ({ message, pause }) => {
          seen.push(message.value!.toString());
          if (message.offset === '1' && resume === undefined) resume = pause();
        },
      });
      await until(() => resume !== undefined && consumer.paused().length === 1);
      expect(consumer.paused()).toEqual([{ topic, partitions: [0] }]);
      await send(topic, 4, 1);
      expect(seen).toEqual(['0', '1']);
      resume!();
      await until(() => seen.length === 5);
      await consumer.disconnect();
      expect(seen).toEqual(values(5));
    });
  });
}

export function commitTests({ topicWith, consumerOf, started, committedOf }: LibraryTools): void {
  describe('a consumer', () => {
    it('starts at offsets that were committed manually', async () => {
      const topic = await topicWith('manual', 4);
      const first = consumerOf(topic);
      let count = 0;
      await started(first, [topic], {
        autoCommit: false,
        eachMessage: async ({ partition, message }) => {
          count += 1;
          if (message.offset === '1')
            await first.commitOffsets([{ topic, partition, offset: '2', metadata: 'so far' }]);
        },
      });
      await until(() => count === 4);
      await first.disconnect();
      expect(await committedOf(topic, topic)).toEqual(['2']);
      const second = consumerOf(topic);
      const seen: string[] = [];
      await started(second, [topic], {
        eachMessage: async ({ message }) => void seen.push(message.value!.toString()),
      });
      await until(() => seen.length === 2);
      await second.disconnect();
      expect(seen).toEqual(['2', '3']);
    });

    it('commits during a batch when the autoCommitThreshold is reached', async () => {
      const topic = await topicWith('threshold', 10);
      const consumer = consumerOf(topic);
      const commits: string[] = [];
      consumer.on(consumer.events.COMMIT_OFFSETS, ({ payload }) => {
        commits.push(payload.topics[0]!.partitions[0]!.offset);
      });
      let count = 0;
      await started(consumer, [topic], {
        autoCommitThreshold: 4,
        eachMessage: async () => {
          count += 1;
        },
      });
      await until(() => count === 10 && commits.includes('10'));
      await consumer.disconnect();
      expect(commits).toEqual(['4', '8', '10']);
    });
  });
}
