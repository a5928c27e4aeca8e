/**
 * Keeps a server from sending pages what another server has erased. Pages read the store without asking the log, and a server
 * that is cut off or was frozen has an old store.
 *
 * An erasure leaves a notice in the control topic. A server that has read one catches up with a partition before it next reads
 * that for a page. It reads for pages only if it has had all notices up to `READ_LEASE_MS` ago, and an erasure waits for that
 * long for a server that does not answer.
 */
import type { Clock } from '@odradek/ports';
import type { ControlChannel } from './control-channel.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { ServerList } from './server-list.ts';

/** Servers that know of each other send a message every two seconds, so they never wait for a lease. */
export const READ_LEASE_MS = 5000;
const POLL_MS = 1000;

interface Fields {
  readonly hasErased?: true;
}

export class ReadFence {
  readonly #channel: ControlChannel;
  readonly #clock: Clock;
  readonly #servers: ServerList;
  /** The start counts as a notice, because the server reads the control topic from its end. */
  #noticeCount = 1;
  /** How many notices the server had read when it last began to catch up with a partition. */
  readonly #heeded = new WeakMap<FollowedPartition, number>();
  /** The number of the last notice that came without a lease. Its erasure may have gone on without asking this server. */
  #lastUnaskedNotice = 0;
  #hasErased = false;

  constructor(channel: ControlChannel, clock: Clock, servers: ServerList) {
    this.#channel = channel;
    this.#clock = clock;
    this.#servers = servers;
    channel.add<Fields>({
      collect: () => {
        const fields: Fields = this.#hasErased ? { hasErased: true } : {};
        this.#hasErased = false;
        return fields;
      },
      takeBack: ({ hasErased = false }) => void (this.#hasErased ||= hasErased),
      receive: ({ server, hasErased }) => {
        if (hasErased && server !== channel.serverId) this.#onNotice();
      },
      onGap: () => this.#onNotice(),
    });
  }

  /** The server's next message has the notice. The erasure must be in the log. */
  announce(): void {
    this.#hasErased = true;
  }

  isOpen(partition: FollowedPartition): boolean {
    return (
      this.#heeded.get(partition) === this.#noticeCount && this.#hasLease(this.#clock.monotonicMs())
    );
  }

  /** Resolves when the store lacks what any erasure has reported as erased before the call, or when `isGivenUp`. */
  async pass(partition: FollowedPartition, isGivenUp: () => boolean): Promise<void> {
    const channel = this.#channel;
    const startMs = this.#clock.monotonicMs();
    const mayGoOn = (): boolean => this.#hasLease(startMs) || isGivenUp();
    if (!mayGoOn()) channel.send();
    while (!mayGoOn()) await channel.changes.until(mayGoOn, POLL_MS);
    const count = this.#noticeCount;
    if (isGivenUp() || this.#heeded.get(partition) === count) return;
    // A store that is being built fails here, as it would in the read.
    await partition.ask(() => {});
    if ((this.#heeded.get(partition) ?? 0) < this.#lastUnaskedNotice) partition.doubtLeader();
    await Promise.all([partition.sync(), this.#servers.whenEntered()]);
    this.#heeded.set(partition, Math.max(count, this.#heeded.get(partition) ?? 0));
  }

  #hasLease(atMs: number): boolean {
    return this.#channel.confirmed.sentMs >= atMs - READ_LEASE_MS || this.#channel.hasReceivedAll;
  }

  #onNotice(): void {
    this.#noticeCount++;
    if (!this.#hasLease(this.#clock.monotonicMs())) this.#lastUnaskedNotice = this.#noticeCount;
    this.#servers.enterAgain();
  }
}
