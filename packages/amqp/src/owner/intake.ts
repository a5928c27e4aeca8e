/** Takes a queue's messages from its share group. The owner is a member of the group only while it wants messages. */
import type { QueueRecord } from '@odradek/client/queue';
import type { Clients, Lease, User } from '../store/clients.ts';
import { ShareFeed } from '../queues/share-feed.ts';

export interface IntakeOptions {
  readonly topic: string;
  readonly clients: Clients;
  /** The user with whose rights and quotas the owner reads. */
  readonly reader: () => User;
  /** `take` may have a record. */
  readonly onRecords: () => void;
  readonly onError: (error: unknown, reader: User) => void;
}

interface Membership {
  readonly lease: Lease;
  readonly opened: Promise<void>;
  feed?: ShareFeed;
}

export class Intake {
  readonly #options: IntakeOptions;
  /** By the key of their position. A record that was fetched again, after a change of leader, has several locks. */
  readonly #locks = new Map<number, QueueRecord[]>();
  #membership: Membership | undefined;
  #leaving: Promise<void> = Promise.resolve();
  #wanted = 0;

  constructor(options: IntakeOptions) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#membership !== undefined;
  }

  /** How many messages the consumers will probably ask for in the next moment. */
  get ahead(): number {
    return this.#membership?.feed?.ahead ?? 0;
  }

  /** The keys of the messages that the share group has not been told about. */
  get locked(): readonly number[] {
    return [...this.#locks.keys()];
  }

  want(count: number): void {
    this.#wanted = count;
    if (count > 0) this.#membership ??= this.#join();
    this.#membership?.feed?.want(count);
  }

  take(): QueueRecord | undefined {
    const membership = this.#membership;
    try {
      return membership?.feed?.take();
    } catch (error) {
      return void this.#fail(membership!, error);
    }
  }

  lock(key: number, taken: QueueRecord): void {
    this.#locks.set(key, [...(this.#locks.get(key) ?? []), taken]);
  }

  /** Call this when the message is in the stored ledger. */
  handOver(key: number): void {
    for (const taken of this.#locks.get(key) ?? []) this.#membership?.feed?.handOver(taken);
    this.#locks.delete(key);
  }

  /** Call this when the message is finished. */
  accept(key: number): void {
    for (const taken of this.#locks.get(key) ?? [])
      this.#membership?.feed?.finish(taken, 'accepted');
    this.#locks.delete(key);
  }

  /** The locked messages go back to the share group. */
  leave(): Promise<void> {
    const membership = this.#membership;
    this.#membership = undefined;
    this.#locks.clear();
    if (membership === undefined) return this.#leaving;
    // If the broker cannot be reached, it releases the messages when their locks end.
    const left = membership.opened.then(() => membership.feed?.close()).catch(() => {});
    return (this.#leaving = left.then(() => membership.lease.release()));
  }

  #join(): Membership {
    const { topic, clients, reader } = this.#options;
    const lease = clients.lease(reader());
    const open = async (): Promise<void> => {
      const feed = (membership.feed = await ShareFeed.open(lease.client, topic, topic, {
        fromStart: true,
      }));
      if (this.#membership !== membership) return;
      feed.want(this.#wanted);
      void this.#follow(membership, feed);
    };
    const opened = this.#leaving
      .then(open)
      .catch((error: unknown) => this.#fail(membership, error));
    const membership: Membership = { lease, opened };
    return membership;
  }

  async #follow(membership: Membership, feed: ShareFeed): Promise<void> {
    while (this.#membership === membership) {
      await feed.wait();
      this.#options.onRecords();
    }
  }

  #fail(membership: Membership, error: unknown): void {
    if (this.#membership !== membership) return;
    void this.leave();
    this.#options.onError(error, membership.lease.user);
  }
}
