/**
 * Tests that a consumer group rebalances correctly. A hundred partitions are divided among ten members. Members join,
 * leave and are killed while they read records. A partition must never have two owners, and every record must be read.
 */
import { describe, expect, it } from 'vitest';
import { Producer } from '@odradek/client';
import type { AssignorName, Cluster, Consumer } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol';
import { Ownership } from './ownership.ts';
import type { SuiteContext } from './context.ts';
import { text, until } from './context.ts';

const PARTITIONS = 100;
const MEMBERS = 10;
const RECORDS = 1000;

interface Running {
  readonly consumer: Consumer;
  readonly cluster: Cluster;
  readonly stop: AbortController;
  readonly reading: Promise<void>;
}

export function rebalanceTests(context: SuiteContext): void {
  describe.each<AssignorName>(['range', 'cooperative-sticky'])(
    'ten members that share a hundred partitions with the %s assignor',
    (assignor) => {
      it('never own a partition twice, and read every record while members join, leave and are killed', async () => {
        const topic = await context.newTopic(PARTITIONS);
        const owners = new Ownership();
        const seen = new Set<string>();
        const running = new Map<number, Running>();
        const join = (member: number): Promise<void> => {
          const cluster = context.open();
          const consumer = context.member(
            `g-${topic}`,
            { assignors: [assignor], sessionTimeoutMs: 5000, ...owners.listener(member) },
            cluster,
          );
          const stop = new AbortController();
          const reading = (async () => {
            while (!stop.signal.aborted) {
              const batch = await consumer.poll(stop.signal);
              for (const record of batch?.records ?? []) {
                seen.add(utf8Decode(record.value!));
                consumer.finished(record);
              }
            }
          })().catch((error: unknown) => {
            if (!stop.signal.aborted) throw error;
          });
          running.set(member, { consumer, cluster, stop, reading });
          return consumer.subscribe([topic]);
        };
        const leave = async (member: number): Promise<void> => {
          const { consumer, cluster, stop, reading } = running.get(member)!;
          running.delete(member);
          stop.abort();
          await reading;
          await consumer.close();
          cluster.close();
        };
        const kill = async (member: number): Promise<void> => {
          const { cluster, stop, reading } = running.get(member)!;
          running.delete(member);
          stop.abort();
          owners.killed(member);
          cluster.close();
          await reading;
        };
        const areShared = (): boolean => {
          const each = PARTITIONS / running.size;
          return (
            owners.size === PARTITIONS &&
            [...running.values()].every(
              ({ consumer }) =>
                consumer.membership?.getSnapshot().hasTag('stable') === true &&
                Math.abs(consumer.assignment.length - each) < 1,
            )
          );
        };
        const producer = new Producer(context.cluster);
        const fill = (from: number) =>
          Promise.all(
            Array.from({ length: RECORDS }, (_, index) =>
              producer.send(topic, { ...text(`${from + index}`), partition: index % PARTITIONS }),
            ),
          );
        for (let member = 0; member < MEMBERS; member += 1) await join(member);
        await until('ten members share the partitions', areShared);
        await fill(0);
        await Promise.all([leave(0), leave(1), fill(RECORDS), join(10)]);
        await until('nine members share the partitions', areShared);
        await Promise.all([kill(2), leave(3), fill(2 * RECORDS)]);
        await until('seven members share the partitions', areShared);
        await Promise.all([join(11), join(12), kill(4)]);
        await until('eight members share the partitions', areShared);
        await until('every record is read', () => seen.size === 3 * RECORDS);
        expect(owners.violations).toEqual([]);
        await producer.close();
        await Promise.all([...running.keys()].map(leave));
        expect(owners.size).toBe(0);
        expect(owners.violations).toEqual([]);
      });
    },
  );
}
