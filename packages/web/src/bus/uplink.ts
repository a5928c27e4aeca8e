/**
 * When a web page publishes records, this module forwards them to a remote server. Every tab first appends its records
 * to the outbox, a log that is stored in the browser. One elected tab (shared-sender.ts) sends them from there to the
 * server. The module is loaded only if the page passes the `upstream` option to `openBus`.
 */
import { Cluster } from '@odradek/client';
import type { ProducerRecord, WaitOptions } from '@odradek/client';
import { Outbox, OutboxSender } from '@odradek/client/outbox';
import type { AppendOptions, Appended, BacklogSnapshot, Fate } from '@odradek/client/outbox';
import { sendGates } from '@odradek/client/send-gate';
import { withoutQuery } from '@odradek/ports/errors';
import { createBrowserClientHost } from '../client-host.ts';
import type { Credentials } from '../credentials/token-source.ts';
import { Listeners } from '../listeners.ts';
import type { BusNetwork } from './bus-network.ts';
import { loaded } from './loaded.ts';
import { gateOf, type UserStores } from './outbox-order.ts';
import { SharedSender } from './shared-sender.ts';
import type { SenderProblems } from './shared-sender.ts';
import { parseUpstream } from './upstream-address.ts';

export { whenCopied } from './when-copied.ts';

/** The result of `publish`. */
export interface Published extends Appended {
  /** Resolves with the result when the server has accepted or refused the message. */
  settled(options?: WaitOptions): Promise<Fate>;
}

export interface UplinkOptions {
  /** The name of the bus's storage. */
  readonly name: string;
  readonly local: Cluster;
  readonly upstream: string | readonly string[];
  readonly network: BusNetwork | undefined;
  readonly credentials: Credentials | undefined;
  readonly stores: UserStores;
}

/** The records that wait for the server, and why they are not sent. */
export interface UplinkSnapshot extends BacklogSnapshot, SenderProblems {}

/** Counts the records that the server does not have. A new `Outbox` knows all that any tab has stored so far. */
export async function countUnsent(
  local: Cluster,
): Promise<{ readonly pending: number; readonly refused: number }> {
  const outbox = await Outbox.open(local);
  try {
    // In this order, a record that is refused in between is not missed.
    const { pending } = outbox.getSnapshot();
    return { pending, refused: (await outbox.refused()).length };
  } finally {
    await outbox.close();
  }
}

export class Uplink {
  readonly outbox: Outbox;
  readonly sender: SharedSender;
  readonly server: Cluster;
  readonly #listeners = new Listeners();
  readonly subscribe = this.#listeners.add;

  static async open(options: UplinkOptions): Promise<Uplink> {
    const { local, upstream, network, credentials } = options;
    const { bootstrap, ...address } = parseUpstream(upstream);
    const direct = createBrowserClientHost(address);
    const host = { ...direct, dial: network?.through('server', direct.dial) ?? direct.dial };
    const login =
      credentials && (await loaded('the login', import('../credentials/authenticated-cluster.ts')));
    const outbox = await Outbox.open(local);
    // The steps before it may fail, and are then repeated.
    if (address.path?.endsWith('/bus'))
      // oxlint-disable-next-line no-console -- it is for the developer
      console.warn(
        `odradek: \`upstream\` speaks Kafka's protocol. For rooms, pass ${withoutQuery(String(upstream))} as \`rooms\`.`,
      );
    const server = login
      ? new login.AuthenticatedCluster(host, { bootstrap, credentials })
      : new Cluster(host, { bootstrap });
    return new Uplink(options, server, outbox);
  }

  private constructor(
    { name, local, stores, upstream }: UplinkOptions,
    server: Cluster,
    outbox: Outbox,
  ) {
    this.outbox = outbox;
    this.server = server;
    const gate = gateOf(this, server, stores);
    this.sender = new SharedSender({
      name,
      clock: local.host.clock,
      address: JSON.stringify(parseUpstream(upstream)),
      begin: () => {
        const onTopicFound = (topic: string): void => this.sender.announce(topic);
        const sender = new OutboxSender(local, server, { mayCreateTopics: true, onTopicFound });
        sendGates.set(sender, gate);
        return sender;
      },
      changed: this.#listeners.call,
    });
    let clearedAtMs: number | undefined;
    outbox.subscribe(() => {
      const cleared = outbox
        .getSnapshot()
        .notices.findLast(({ kind }) => kind === 'storageCleared');
      // The outbox was deleted with the storage. The sender must read the new outbox from its beginning.
      if (cleared !== undefined && cleared.atMs !== clearedAtMs) this.sender.election.resign();
      clearedAtMs = cleared?.atMs;
      this.#listeners.call();
    });
  }

  getSnapshot(): UplinkSnapshot {
    return { ...this.outbox.getSnapshot(), ...this.sender.problems };
  }

  async publish(
    topic: string,
    record: ProducerRecord,
    options?: AppendOptions,
  ): Promise<Published> {
    const appended = await this.outbox.append(topic, record, options);
    return { ...appended, settled: (waiting) => this.outbox.settled(appended, waiting) };
  }

  async close(): Promise<void> {
    await this.sender.close();
    await this.outbox.close();
    this.server.close();
  }
}
