/**
 * Opens the AMQP server's dispatchers, which read messages from topics on the brokers and distribute them to AMQP
 * consumers. Each dispatcher reads on behalf of one user, so that the brokers can check that user's ACLs. A queue or
 * subscription therefore has one dispatcher per user, shared by all consumers of that user.
 */
import type { Clock, Logger, WorkSlices } from '@odradek/ports';
import { AmqpError } from '../errors.ts';
import type { Backend, Clients, Lease } from '../store/clients.ts';
import type { Queue } from '../store/definitions.ts';
import { InTurn } from '../store/in-turn.ts';
import type { Publisher } from '../store/publisher.ts';
import { assertMay } from '../store/rights.ts';
import { Dispatcher } from './dispatcher.ts';
import type { Feed } from './feed.ts';
import { NO_POLICY, queuePolicyOf, type QueuePolicy } from './queue-policy.ts';
import { ReadRights } from './read-rights.ts';
import { ShareFeed } from './share-feed.ts';
import { backlogOf } from './share-offsets.ts';
import { TopicFeed, type Start } from './topic-feed.ts';

export interface DispatcherParts {
  readonly backend: Pick<Backend, 'rights'>;
  readonly clients: Clients;
  readonly publisher: Publisher;
  readonly clock: Clock;
  readonly work: WorkSlices;
  readonly logger: Logger;
}

interface Opened {
  readonly feed: Feed;
  readonly policy: QueuePolicy;
  /** The group through which the feed reads. */
  readonly group?: string;
}

interface Entry {
  /** The group, or another name for a dispatcher without a group. */
  readonly name: string;
  readonly userName: string;
  readonly dispatcher: Dispatcher;
}

/** Programs that ask for single messages find the dispatcher of their last request, and need not join the group again. */
const QUEUE_LINGER_MS = 1_000;

export class Dispatchers {
  readonly #parts: DispatcherParts;
  readonly #byTopic = new Map<string, Set<Entry>>();
  readonly #turns = new InTurn();
  readonly #closing = new Set<Promise<void>>();
  #readerCount = 0;
  #openCount = 0;

  constructor(parts: DispatcherParts) {
    this.#parts = parts;
  }

  ofQueue(lease: Lease, queue: Queue): Promise<Dispatcher> {
    const { topic } = queue;
    return this.#open(lease, topic, topic, QUEUE_LINGER_MS, async (own) => {
      const feed = await ShareFeed.open(own.client, topic, topic, { fromStart: true });
      const policy = queuePolicyOf({ ...this.#parts, queue, feed, lease: own });
      return { feed, policy, group: topic };
    });
  }

  /** A share group that Kafka clients use, too. Its settings apply unchanged. */
  ofShareGroup(lease: Lease, topic: string, group: string): Promise<Dispatcher> {
    return this.#open(lease, topic, group, QUEUE_LINGER_MS, async ({ client }) => {
      const feed = await ShareFeed.open(client, topic, group, { fromStart: false });
      return { feed, policy: { ...NO_POLICY, ahead: () => feed.ahead }, group };
    });
  }

  ofConsumerGroup(lease: Lease, topic: string, group: string): Promise<Dispatcher> {
    return this.#open(lease, topic, group, 0, async ({ client }) => ({
      feed: await TopicFeed.ofGroup(client, topic, group),
      policy: NO_POLICY,
      group,
    }));
  }

  /** Readers with the same `sharedName` share the messages. Without this name, a reader gets all messages. */
  ofTopic(lease: Lease, topic: string, start: Start, sharedName?: string): Promise<Dispatcher> {
    const name = `/${sharedName ?? ++this.#readerCount}`;
    // A connection that ends may have a thousand readers. They close a millisecond apart, so that others are served.
    const lingerMs = sharedName === undefined ? this.#openCount : 0;
    return this.#open(lease, topic, name, lingerMs, async ({ client }) => ({
      feed: await TopicFeed.from(client, topic, start),
      policy: NO_POLICY,
    }));
  }

  /** The open dispatchers of a group, for all users. */
  of(topic: string, group: string): readonly Dispatcher[] {
    const entries = [...(this.#byTopic.get(topic) ?? [])];
    return entries.filter(({ name }) => name === group).map((it) => it.dispatcher);
  }

  /** The consumers of a group on this server. */
  consumerCount(topic: string, group = topic): number {
    return this.of(topic, group).reduce((sum, it) => sum + it.receiverCount, 0);
  }

  /** Throws AmqpError if a new consumer and an exclusive consumer would share the queue. */
  assertMayConsume({ name, topic }: Queue, isExclusive: boolean): void {
    const isTaken = this.of(topic, topic).some((it) =>
      isExclusive ? it.receiverCount > 0 : it.hasExclusiveReceiver,
    );
    if (isTaken)
      throw new AmqpError(
        'access-refused',
        `an exclusive consumer cannot share the queue '${name}'`,
      );
  }

  /** The messages of a queue that no consumer on this server has. */
  async messageCount({ client }: Lease, { topic }: Queue): Promise<number> {
    const counts = await Promise.all(this.of(topic, topic).map((it) => it.readyCount()));
    if (counts.length > 0) return Math.min(...counts);
    await this.whenClosed(topic, topic);
    return (await backlogOf(client, topic, topic)).reduce((sum, it) => sum + it.count, 0);
  }

  /** Deletes all messages of a queue that no consumer has. Returns their number. */
  async purge(lease: Lease, queue: Queue): Promise<number> {
    const { admin } = lease.client;
    const count = await this.messageCount(lease, queue);
    const ends = await admin.listOffsets(queue.topic, 'latest');
    await admin.deleteRecords(ends);
    const byPartition = new Map(ends.map((it) => [it.partition, it.offset]));
    for (const dispatcher of this.of(queue.topic, queue.topic)) dispatcher.purge(byPartition);
    return count;
  }

  /** Resolves when the dispatchers of a group that are closing have left the group. */
  whenClosed(topic: string, group: string): Promise<void> {
    return this.#turns.run(`${topic}/${group}`, async () => {});
  }

  /** Ends the consumers of a topic, or without a topic all consumers. */
  async close(reason: AmqpError, topic?: string): Promise<void> {
    const sets = topic === undefined ? [...this.#byTopic.values()] : [this.#byTopic.get(topic)];
    const entries = sets.flatMap((it) => [...(it ?? [])]);
    await Promise.all(entries.map(({ dispatcher }) => dispatcher.close(reason)));
    if (topic === undefined) await Promise.all(this.#closing);
  }

  async #open(
    lease: Lease,
    topic: string,
    name: string,
    lingerMs: number,
    open: (own: Lease) => Promise<Opened>,
  ): Promise<Dispatcher> {
    const { backend, clients, clock, work } = this.#parts;
    const key = `${topic}/${name}`;
    const userName = lease.user.name;
    await assertMay(lease, 'read', topic);
    return this.#turns.run(key, async () => {
      const found = [...(this.#byTopic.get(topic) ?? [])].find(
        (it) => it.name === name && it.userName === userName,
      );
      if (found !== undefined) return found.dispatcher;
      const own = clients.lease(lease.user);
      const opened = await open(own).catch((error: unknown) => {
        own.release();
        throw error;
      });
      const onClosing = (closed: Promise<void>): void => {
        this.#remove(topic, entry);
        this.#closing.add(closed);
        // The next dispatcher waits until this one has given back its messages. So the messages keep their order.
        void this.#turns.run(key, async () => {
          await closed;
          this.#closing.delete(closed);
          own.release();
        });
      };
      const rights = new ReadRights(backend.rights, topic, opened.group);
      const dispatcher = new Dispatcher({ ...opened, rights, clock, work, lingerMs, onClosing });
      const entry: Entry = { name, userName, dispatcher };
      this.#byTopic.set(topic, (this.#byTopic.get(topic) ?? new Set()).add(entry));
      this.#openCount += 1;
      return dispatcher;
    });
  }

  #remove(topic: string, entry: Entry): void {
    const entries = this.#byTopic.get(topic);
    entries?.delete(entry);
    this.#openCount -= 1;
    if (entries?.size === 0) this.#byTopic.delete(topic);
  }
}

export const queueDeleted = ({ name }: Queue): AmqpError =>
  new AmqpError('not-found', `the queue '${name}' was deleted`);
