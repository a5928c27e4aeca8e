/**
 * The entry point `@odradek/client/queue`, through which the AMQP server and the simulator open queues. A queue is a
 * topic that is read through a share group (KIP-932).
 *
 * Applications normally use `Bus.queue` instead, which loads the queue code lazily, on the first read. This file
 * imports the queue code statically, because a dynamic import takes real time and the simulator runs in virtual time.
 */
import { Admin } from '../admin/admin.ts';
import type { QueueOptions } from './bus-queue.ts';
import { runningWorkOf } from '../bus/running-work.ts';
import type { Topic } from '../bus/topic.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { prepareCodecs } from '../records/codecs.ts';
import { Fetched } from '../consumer/fetched.ts';
import { LeaderSearch } from '../cluster/leader-search.ts';
import type { PrefetchPolicy } from './prefetch.ts';
import { QueueConsumer } from './queue-consumer.ts';
import { queueSettingsOf, type QueueConsumerOptions } from './queue-options.ts';
import { QueueReader } from './queue-reader.ts';

export type { PrefetchPolicy, Slots } from './prefetch.ts';
export type { QueueRecord } from './delivery.ts';
export type { QueueConsumer };
export type { QueueMessage } from './queue-message.ts';
export type { QueueReader } from './queue-reader.ts';

const PARTS = { Fetched, LeaderSearch, prepareCodecs };

/** The reader has not joined the group yet: call `start`. */
export const openQueue = <K, V>(
  cluster: Cluster,
  topic: Topic<never, never, K, V>,
  options: QueueOptions,
): QueueReader<K, V> =>
  new QueueReader(
    cluster,
    new Admin(cluster),
    PARTS,
    topic,
    options,
    runningWorkOf(cluster).open(`the queue ${topic.name}`, options.signal),
    () => {},
  );

/** Returns a member of a share group whose records are bytes. It has not joined the group yet: call `start`. */
export const openQueueConsumer = (
  cluster: Cluster,
  topic: string,
  options: Omit<QueueConsumerOptions, 'from'>,
  prefetch: PrefetchPolicy,
): QueueConsumer => new QueueConsumer(cluster, PARTS, topic, queueSettingsOf(options), prefetch);
