/**
 * Stores the operations of the clients in a simulation run, and their results. Each new result is compared with the
 * earlier ones, and the first contradiction stops the run. If there is no contradiction, the run ends with a final
 * check: a client reads the whole log of each partition, and final-log.ts checks these logs.
 */
import type { Scheduler } from '../time/scheduler.ts';

/** The checkers in this folder explain the rules. If Jepsen has the same check, the rule has Jepsen's name. */
export type Rule =
  | 'lost-write'
  | 'lost-read'
  | 'duplicate'
  | 'nonmonotonic-send'
  | 'inconsistent-offset'
  | 'phantom'
  | 'nonmonotonic-poll'
  | 'skipped-poll'
  | 'two-owners'
  | 'commit-went-back'
  | 'commit-beyond-read'
  | 'unread-commit'
  | 'copied-twice'
  | 'not-copied'
  | 'lost-topic'
  | 'deleted-topic-returned'
  | 'high-watermark-went-back'
  | 'two-leaders'
  | 'truncated-committed'
  | 'replicas-differ'
  | 'two-votes'
  | 'forgotten-vote'
  | 'beyond-the-log'
  | 'lacks-committed'
  | 'committed-by-too-few'
  | 'joined-too-early'
  | 'joined-with-old-epoch'
  | 'acknowledged-by-too-few'
  | 'acknowledged-uncommitted'
  | 'metadata-went-back'
  | 'read-uncommitted'
  | 'stale-tree'
  | 'stale-read-index'
  | 'two-holders'
  | 'finished-message-returned'
  | 'lost-message'
  | 'delivered-too-often'
  | 'not-live'
  | 'broken-invariant'
  | 'unhandled-error';

export interface Violation {
  readonly rule: Rule;
  readonly text: string;
  readonly atMs: number;
}

export interface Send {
  readonly value: string;
  readonly producer: number;
  /** The producer counts from 0 in each partition. */
  readonly number: number;
  readonly invokedMs: number;
  outcome: 'pending' | 'ok' | 'unknown';
  /** -1 if the acknowledgement had no offset. */
  offset: number;
}

/** One partition of one cluster. */
export interface PartitionHistory {
  readonly name: string;
  readonly topic: string;
  readonly partition: number;
  readonly sends: Map<string, Send>;
  /** By offset: the first value that a client received for it, and from which fetch or acknowledgement. */
  readonly at: Map<number, { readonly value: string; readonly source: string }>;
  /** The highest high watermark of the brokers. Absent for a broker without peers. */
  committed?: () => number;
}

export interface Counts {
  sent: number;
  acknowledged: number;
  unknown: number;
  polled: number;
  committed: number;
  admin: number;
  /** Records that were copied in transactions, including aborted ones. */
  transactional: number;
  /** Operations on the coordination tree with a known result. */
  tree: number;
  /** Messages that members of queues have got. */
  queued: number;
}

/**
 * An operation that ended in an error may or may not have taken effect. Acknowledged records must exist, and records
 * that were never sent must not.
 */
export class History {
  readonly partitions = new Map<string, PartitionHistory>();
  readonly counts: Counts = {
    sent: 0,
    acknowledged: 0,
    unknown: 0,
    polled: 0,
    committed: 0,
    admin: 0,
    transactional: 0,
    tree: 0,
    queued: 0,
  };
  violation: Violation | undefined;
  readonly #scheduler: Scheduler;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Keeps the first violation only: later ones often follow from it. */
  violate(rule: Rule, text: string): void {
    if (this.violation !== undefined) return;
    this.violation = { rule, text, atMs: this.#scheduler.nowMs };
    this.#scheduler.trace.milestone('checker', `${rule}: ${text}`);
  }

  /** Adds a line to the trace. */
  note(source: string, text: string): void {
    this.#scheduler.trace.add(source, text);
  }

  partition(cluster: string, topic: string, partition: number): PartitionHistory {
    const name = `${cluster}/${topic}-${partition}`;
    let history = this.partitions.get(name);
    if (history === undefined) {
      history = { name, topic, partition, sends: new Map(), at: new Map() };
      this.partitions.set(name, history);
    }
    return history;
  }

  invoked(partition: PartitionHistory, producer: number, number: number): Send {
    const send: Send = {
      value: valueOf(producer, number),
      producer,
      number,
      invokedMs: this.#scheduler.nowMs,
      outcome: 'pending',
      offset: -1,
    };
    partition.sends.set(send.value, send);
    this.counts.sent += 1;
    return send;
  }

  acknowledged(partition: PartitionHistory, send: Send, offset: number): void {
    send.outcome = 'ok';
    send.offset = offset;
    this.counts.acknowledged += 1;
    if (offset >= 0)
      this.#observed(
        partition,
        offset,
        send.value,
        `the acknowledgement to producer ${send.producer}`,
      );
  }

  unknown(send: Send): void {
    send.outcome = 'unknown';
    this.counts.unknown += 1;
  }

  /** A client has received this value for this offset, from a fetch or an acknowledgement. */
  #observed(partition: PartitionHistory, offset: number, value: string, source: string): void {
    const known = partition.at.get(offset);
    if (known === undefined) {
      partition.at.set(offset, { value, source });
      if (!partition.sends.has(value))
        this.violate(
          'phantom',
          `${partition.name}@${offset} is ${value} in ${source}, but no producer sent it there`,
        );
    } else if (known.value !== value)
      this.violate(
        'inconsistent-offset',
        `${partition.name}@${offset} is ${known.value} in ${known.source}, but ${value} in ${source}`,
      );
  }

  polled(partition: PartitionHistory, offset: number, value: string, reader: string): void {
    this.counts.polled += 1;
    const committed = partition.committed?.();
    if (committed !== undefined && offset >= committed)
      this.violate(
        'read-uncommitted',
        `${reader} has read ${partition.name}@${offset}, but only records before ${committed} are committed`,
      );
    this.#observed(partition, offset, value, `the fetch of ${reader}`);
  }
}

/** A value that is unique in its partition and shows the order of its producer. */
export const valueOf = (producer: number, number: number): string => `${producer}.${number}`;

export const encodeValue = (value: string, paddingBytes: number): Uint8Array => {
  const bytes = new Uint8Array(value.length + 1 + paddingBytes);
  for (let i = 0; i < value.length; i += 1) bytes[i] = value.charCodeAt(i);
  bytes[value.length] = PADDING;
  bytes.fill(PADDING, value.length);
  return bytes;
};

export const decodeValue = (bytes: Uint8Array | null): string => {
  if (bytes === null) return '(null)';
  let value = '';
  for (let i = 0; i < bytes.length && bytes[i] !== PADDING; i += 1)
    value += String.fromCharCode(bytes[i]!);
  return value;
};

/** A space. */
const PADDING = 0x20;
