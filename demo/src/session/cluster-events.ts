/** Tells what has happened to the brokers in this browser, by comparing each state that the page sees with the last. */
import type { BrokerState, SharedBrokerState } from '@odradek/web/shared-cluster';
import type { ClusterFacts } from './cluster-watch.ts';

export interface ClusterEvent {
  readonly id: string;
  readonly text: string;
  readonly isGood: boolean;
  /** When this page noticed it. */
  readonly atMs: number;
}

const EVENTS_MAX = 30;
/** Long enough for a broker's session to expire, and for an election after that. */
const AFTERMATH_MS = 10_000;

export class ClusterEvents {
  #events: readonly ClusterEvent[] = [];
  #count = 0;
  #brokers: readonly SharedBrokerState[] = [];
  #facts: ClusterFacts | undefined;

  /** The latest first. */
  getSnapshot(): readonly ClusterEvent[] {
    return this.#events;
  }

  /** Whether the latest event is so recent that others may follow from it. */
  get isChanging(): boolean {
    return Date.now() - (this.#events[0]?.atMs ?? 0) < AFTERMATH_MS;
  }

  seeBrokers(brokers: readonly SharedBrokerState[]): void {
    for (const { nodeId, state } of brokers) {
      const was = this.#brokers.find((each) => each.nodeId === nodeId)?.state;
      if (was !== undefined && was !== state) this.#brokerChanged(`Broker ${nodeId}`, was, state);
    }
    this.#brokers = brokers;
  }

  seeFacts(facts: ClusterFacts | undefined): void {
    // Without an answer that has the partition, nothing is known to have changed.
    if (facts === undefined || facts.replicas.length === 0) return;
    const before = this.#facts;
    this.#facts = facts;
    if (before === undefined) return;
    const { leaderId, leaderEpoch, replicas, isr, alive } = facts;
    for (const nodeId of replicas) {
      const replica = `The replica on broker ${nodeId}`;
      const [was, is] = [before.isr.includes(nodeId), isr.includes(nodeId)];
      if (was && !is) this.#add(`${replica} is out of sync`, false);
      else if (!was && is) this.#add(`${replica} has caught up`, true);
      else if (!is && alive.includes(nodeId) && !before.alive.includes(nodeId))
        this.#add(`${replica} is catching up`, true);
    }
    if (leaderId === before.leaderId) return;
    if (leaderId < 0) this.#add('No broker can lead', false);
    else this.#add(`Broker ${leaderId} was elected leader, epoch ${leaderEpoch}`, true);
  }

  #brokerChanged(broker: string, was: BrokerState, is: BrokerState): void {
    if (is === 'down') this.#add(`${broker} was killed with its worker`, false);
    else if (was === 'down') this.#add(`${broker} starts in a new worker`, true);
    else if (is === 'cutOff') this.#add(`${broker} was unplugged`, false);
    else if (was === 'cutOff') this.#add(`${broker} is plugged in again`, true);
  }

  tabTookOver(name: string): void {
    this.#add(`${name}’s tab has taken over the brokers`, true);
  }

  #add(text: string, isGood: boolean): void {
    this.#count += 1;
    const event = { id: `cluster/${this.#count}`, text, isGood, atMs: Date.now() };
    this.#events = [event, ...this.#events].slice(0, EVENTS_MAX);
  }
}
