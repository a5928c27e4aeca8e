/**
 * A bus is an application's connection to its topics, as returned by `openBus` or `connect`. `StateBus` is the part of
 * a bus that this package's tables and views need to compute their state from a topic's records.
 */
import type { Admin, Bus, Cluster, OutgoingMessage, Topic } from '@odradek/client';
import type { Appended, Outbox } from '@odradek/client/outbox';
import type { Room } from '@odradek/rooms/client';

/** What views and collections of a room use. The results of `openBus` and `connect` for a room server both fit. */
export interface RoomBus {
  room(name: string): Room;
  /** The name of a bus that stores its writes in the browser. */
  readonly name?: string;
  readonly getSnapshot?: () => object;
}

/**
 * The part of a bus that views and collections use. The results of `openBus` and `connect` both fit this interface.
 * Members that not every bus has are optional.
 */
export interface StateBus extends Pick<Bus, 'cluster' | 'newConsumer' | 'send'> {
  readonly admin: Pick<Admin, 'describeConfig' | 'ensureTopic'>;
  /** The name of the bus. Without it, the computed state is not saved in the browser for the next start. */
  readonly name?: string;
  /** The name under which the present user's data is stored, if that is not `name`. */
  readonly storageName?: string;
  /** The records that wait for the server. Undefined for a bus without a server. */
  readonly outbox?: StateOutbox | undefined;
  /** Sends a message to the server, now or later. */
  publish?<K, V>(
    to: Topic<K, V, unknown, unknown>,
    message: OutgoingMessage<NoInfer<K>, NoInfer<V>>,
  ): Promise<Appended>;
  /**
   * Whether the broker that the bus reads from (`cluster`) has a copy of this server topic. Without a copy, the bus
   * cannot read back the messages that it publishes to the topic. If the bus does not have this method, views and
   * collections call `cluster.isMirrored` instead, which is true for the topics that a browser copies.
   */
  isMirrored?(topic: string): boolean;
  /** Resolves with true when the copy of a topic has all records of the server, and with false if it cannot get them. */
  mirrored?(topic: string, signal: AbortSignal): Promise<boolean>;
  /** The server, if `cluster` is a broker in the browser. */
  readonly server?: Pick<Cluster, 'metadata'> | undefined;
  /** The state of the copies, and whether the bus was closed to its user. */
  readonly getSnapshot?: () => StateBusSnapshot;
  /** Reports changes of the snapshot. */
  readonly subscribe?: (listener: () => void) => () => void;
}

/** The part of a bus's status that views and collections use. */
export interface StateBusSnapshot {
  readonly closed?: string | undefined;
  readonly mirror?: { readonly state?: string; readonly topics: readonly CopyStatus[] } | undefined;
}

/** The status of the copy of one topic. */
export interface CopyStatus {
  readonly topic: string;
  readonly state: string;
  readonly reason?: string;
  readonly isTemporary?: boolean;
}

export type StateOutbox = Pick<Outbox, 'fateOf' | 'watch'> &
  Partial<Pick<Outbox, 'discard' | 'pendingAt' | 'refused' | 'resend'>>;

/** Whether the records of the topic go to the server. Otherwise they stay on the broker that the bus is connected to. */
export const hasServer = (bus: StateBus, topic: string): boolean =>
  bus.outbox !== undefined && (bus.isMirrored?.(topic) ?? bus.cluster.isMirrored?.(topic) ?? false);

/** Throws for a topic of the server that this browser does not copy. Changes would reach the server, and never return. */
export function assertReadable(bus: StateBus, topic: string): void {
  if (!('cluster' in bus)) throw new RangeError('this bus has only rooms: set the option `room`');
  if (bus.outbox !== undefined && !hasServer(bus, topic))
    throw new RangeError(
      `the topic ${topic} is not copied from the server: add it to \`mirror\` of openBus`,
    );
}
