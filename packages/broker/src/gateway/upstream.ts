/**
 * Defines the interface through which a gateway forwards the requests of its clients, such as web pages, to a Kafka
 * cluster. The implementation is in packages/node, and uses the connections of an ordinary Kafka client.
 */
import type { Message, NodeId } from '@odradek/protocol';
import { RequestNotSentError } from '../membership/peer-requests.ts';

/** The cluster has refused the login with which the request was to be sent. */
export class LoginRefusedError extends RequestNotSentError {}

export interface UpstreamApi {
  readonly request: Message;
  readonly response: Message;
  readonly version: number;
}

export interface UpstreamOptions {
  /**
   * The name of the connection for the request. A broker answers the requests of a connection one after the
   * other, in their order.
   */
  readonly connectionName: string;
  /** For how long the broker may hold the request on purpose, in milliseconds. */
  readonly holdMs?: number;
}

export interface UpstreamBroker {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
}

export interface Upstream {
  /**
   * Sends a request to one broker, or to any broker that can be reached. Rejects with a PeerError if there is no
   * response, and with a RequestNotSentError if the request was certainly not handled.
   */
  ask(
    to: NodeId | 'any',
    api: UpstreamApi,
    body: unknown,
    options: UpstreamOptions,
  ): Promise<unknown>;
  /** Sets the function that is called when a connection ends on which records were fetched. */
  onFetchConnectionLost(listener: () => void): void;
  /** Closes the connections with this name to all brokers. */
  closeConnections(connectionName: string): void;
  /** Stores the addresses of brokers, so that `ask` can connect to them. */
  learnBrokers(brokers: readonly UpstreamBroker[]): void;
  close(): void;
}
