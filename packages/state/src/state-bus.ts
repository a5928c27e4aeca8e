/**
 * A bus is an application's connection to its topics, as returned by `openBus` or `connect`. This package's tables and
 * views compute their state from the records of a topic, and `StateBus` is the part of a bus that they need for this.
 */
import type { Admin, Bus, OutgoingMessage, Topic } from '@odradek/client';
import type { Appended, Outbox } from '@odradek/client/outbox';

export interface StateBus extends Pick<Bus, 'cluster' | 'newConsumer' | 'send'> {
  readonly admin: Pick<Admin, 'describeConfig' | 'ensureTopic'>;
  /** The name of the bus. Without it, no snapshots are stored. */
  readonly name?: string;
  /** The records that wait for the server. Undefined for a bus without a server. */
  readonly outbox?: StateOutbox | undefined;
  /** Sends a message to the server, now or later. */
  publish?<K, V>(
    to: Topic<K, V, unknown, unknown>,
    message: OutgoingMessage<NoInfer<K>, NoInfer<V>>,
  ): Promise<Appended>;
  /**
   * Whether published messages of the topic return through `cluster`. The default is `cluster.isMirrored`, which is true
   * for the topics that a browser copies.
   */
  isMirrored?(topic: string): boolean;
  /** Resolves with true when the copy of a topic has all records of the server, and with false if it cannot get them. */
  mirrored?(topic: string, signal: AbortSignal): Promise<boolean>;
}

export type StateOutbox = Pick<Outbox, 'fateOf' | 'watch'> &
  Partial<Pick<Outbox, 'discard' | 'refused' | 'resend'>>;

/** Whether the records of the topic go to the server. Otherwise they stay on the broker that the bus is connected to. */
export const hasServer = (bus: StateBus, topic: string): boolean =>
  bus.outbox !== undefined && (bus.isMirrored?.(topic) ?? bus.cluster.isMirrored?.(topic) ?? false);

/** Throws for a topic of the server that this browser does not copy. Changes would reach the server, and never return. */
export function assertReadable(bus: StateBus, topic: string): void {
  if (bus.outbox !== undefined && !hasServer(bus, topic))
    throw new RangeError(
      `the topic ${topic} is not copied from the server: add it to \`mirror\` of openBus`,
    );
}
