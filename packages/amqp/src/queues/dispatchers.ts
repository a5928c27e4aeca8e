/**
 * Opens the dispatchers for topics, subscriptions and Kafka's share groups. Each reads on behalf of one user, so that the
 * brokers can check that user's ACLs.
 */
import type { Clock, Logger, WorkSlices } from '@odradek/ports';
import type { Conversions } from '../conversions.ts';
import type { AmqpError } from '../errors.ts';
import type { Backend, Clients, Lease } from '../store/clients.ts';
import type { Queue } from '../store/definitions.ts';
import { InTurn } from '../store/in-turn.ts';
import { assertMay } from '../store/rights.ts';
import { BrowseFeed, type Waiting } from './browse-feed.ts';
import { Dispatcher, type Bury } from './dispatcher.ts';
import type { Feed } from './feed.ts';
import { ReadRights } from './read-rights.ts';
import { ShareFeed } from './share-feed.ts';
import { SubscriptionFeed } from './subscription-feed.ts';
import { TopicFeed, type Start } from './topic-feed.ts';
import { oneTopic, type TopicSelection } from './topic-selection.ts';

export interface DispatcherParts {
  readonly backend: Pick<Backend, 'rights'>;
  readonly clients: Clients;
  readonly clock: Clock;
  readonly work: WorkSlices;
  readonly conversions: Conversions;
  readonly logger: Logger;
}

interface Opened {
  readonly feed: Feed;
  /** The group through which the feed reads. */
  readonly group?: string;
  readonly bury?: Bury;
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

  /** A share group that Kafka clients use, too. Its settings apply unchanged. */
  ofShareGroup(lease: Lease, topic: string, group: string): Promise<Dispatcher> {
    return this.#open(lease, oneTopic(topic), group, QUEUE_LINGER_MS, async ({ client }) => {
      const feed = await ShareFeed.open(client, topic, group, { fromStart: false });
      return { feed, group };
    });
  }

  ofSubscription(
    lease: Lease,
    topics: TopicSelection,
    group: string,
    bury: Bury,
  ): Promise<Dispatcher> {
    return this.#open(lease, topics, group, 0, async (own) => ({
      feed: await SubscriptionFeed.open(own, topics, group),
      group,
      bury,
    }));
  }

  /** With `ends`, the browser gets no message that arrives later. */
  ofBrowser(
    lease: Lease,
    queue: Queue,
    waiting: Waiting,
    options: { readonly ends: boolean },
  ): Promise<Dispatcher> {
    const name = `/${++this.#readerCount}`;
    return this.#open(lease, oneTopic(queue.topic), name, this.#openCount, async (own) => ({
      feed: await BrowseFeed.open(own, queue, waiting, options),
    }));
  }

  /** Readers with the same `sharedName` share the messages. Without this name, a reader gets all messages. */
  ofTopic(
    lease: Lease,
    topic: string | TopicSelection,
    start: Start,
    sharedName?: string,
  ): Promise<Dispatcher> {
    const topics = typeof topic === 'string' ? oneTopic(topic) : topic;
    const name = `/${sharedName ?? ++this.#readerCount}`;
    // A connection that ends may have a thousand readers. They close a millisecond apart, so that others are served.
    const lingerMs = sharedName === undefined ? this.#openCount : 0;
    return this.#open(lease, topics, name, lingerMs, async (own) => ({
      feed: await TopicFeed.from(own, topics, start),
    }));
  }

  /** The open dispatchers of a group, for all users. */
  of(topic: string, group: string): readonly Dispatcher[] {
    const entries = [...(this.#byTopic.get(topic) ?? [])];
    return entries.filter(({ name }) => name === group).map((it) => it.dispatcher);
  }

  /** The consumers of a group on this server. */
  consumerCount(topic: string, group: string): number {
    return this.of(topic, group).reduce((sum, it) => sum + it.receiverCount, 0);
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
    { name: topic, watch }: TopicSelection,
    name: string,
    lingerMs: number,
    open: (own: Lease) => Promise<Opened>,
  ): Promise<Dispatcher> {
    const { backend, clients, clock, work, conversions } = this.#parts;
    const key = `${topic}/${name}`;
    const userName = lease.user.name;
    // A pattern finds only the topics that the user may read.
    if (watch === undefined) await assertMay(lease, 'read', topic);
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
      const rights = new ReadRights(
        backend.rights,
        () => opened.feed.topics ?? [topic],
        opened.group,
      );
      const dispatcher = new Dispatcher({
        ...opened,
        rights,
        clock,
        work,
        conversions,
        lingerMs,
        onClosing,
      });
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
