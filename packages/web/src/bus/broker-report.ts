/** Only the worker of the leading tab runs the broker, so that tab broadcasts the broker's status to the others. */
import type { MirrorSnapshot } from '@odradek/broker/mirror';
import { Listeners } from '../listeners.ts';
import type { WorkerStatus } from '../worker/control.ts';
import type { SharedBroker } from '../worker/share-broker.ts';

type HostReport = Pick<WorkerStatus, 'durability' | 'problems' | 'mirror'>;
type ReportMessage =
  | { readonly type: 'ask' }
  | { readonly type: 'tell'; readonly host: HostReport }
  /** Sent by the leading worker when something changes. */
  | { readonly type: 'mirror'; readonly mirror: MirrorSnapshot };

export class BrokerReport {
  isLeader = false;
  host: HostReport | undefined;
  mirror: MirrorSnapshot | undefined;
  /** Why this tab's worker cannot lead. Only set while no tab leads. */
  failure: string | undefined;
  readonly #listeners = new Listeners();
  readonly subscribe = this.#listeners.add;
  readonly #shared: SharedBroker;
  #channel: BroadcastChannel | undefined;

  /** @param name - the name of the bus's storage */
  constructor(name: string, shared: SharedBroker) {
    this.#shared = shared;
    this.#channel = new BroadcastChannel(`odradek/${name}/report`);
    this.#channel.addEventListener('message', ({ data }) => this.#receive(data as ReportMessage));
    shared.subscribe(() => {
      // False until the worker reports that it leads, because the worker may have ended.
      this.isLeader = false;
      this.#listeners.call();
      void this.check();
    });
    this.#broadcast({ type: 'ask' });
  }

  async check(): Promise<void> {
    const { role, broker, failure } = await this.#shared.status();
    if (this.#channel === undefined) return;
    this.isLeader = role === 'leading';
    this.failure = this.#shared.epoch === undefined ? failure?.message : undefined;
    // A former leader's broker may still be stopping. Its problems do not matter any more.
    if (!this.isLeader || broker === undefined) return this.#listeners.call();
    const { durability, problems, mirror } = broker;
    const host = { durability, problems, ...(mirror && { mirror }) };
    this.#broadcast({ type: 'tell', host });
    this.#receive({ type: 'tell', host });
  }

  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }

  #receive(message: ReportMessage): void {
    if (message.type === 'mirror') this.mirror = message.mirror;
    else if (message.type === 'tell')
      [this.host, this.mirror] = [message.host, message.host.mirror];
    else if (this.isLeader && this.host) this.#broadcast({ type: 'tell', host: this.host });
    this.#listeners.call();
  }

  #broadcast(message: ReportMessage): void {
    this.#channel?.postMessage(message);
  }
}
