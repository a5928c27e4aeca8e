/**
 * Interfaces for some of the services that request handlers reach through `BrokerServices`. They exist to break an
 * import cycle: the implementations of these services import the handlers, which import `BrokerServices`. So
 * `BrokerServices` refers to these interfaces and not to the implementations.
 */
import type { Message, NodeId } from '@odradek/protocol';
import type { FetchTarget } from './fetch/fetch-session.ts';
import type { ReadablePartition } from './fetch/gather.ts';
import type { Operation, ResourceType } from './security/acl.ts';
import type { Principal } from './security/principal.ts';

/** The schemas of an API. They are needed to send its requests to another broker. */
export interface ApiSchemas {
  readonly key: number;
  readonly request: Message;
  readonly response: Message<unknown, unknown>;
}

export interface AdvertisedApi {
  readonly key: number;
  readonly versions: readonly [number, number];
  readonly advertisedMin: number;
}

/** The APIs of a broker or a gateway. The functions that return a promise return none if there is nothing to wait for. */
export interface ApiTable {
  readonly advertised: readonly AdvertisedApi[];
  /** Whether clients may use the API on this node. Other members may use all. */
  isServed(key: number): boolean;
  /** Undefined for an unknown API, and while its part does not run. */
  handlerOf(key: number): ServedApi | undefined;
  /** Starts the part that has this API. */
  needFor(key: number): Promise<void> | undefined;
  need(part: string): Promise<void> | undefined;
}

/** `Handler` (handlers/handler.ts) without the types of what a handler gets. */
export interface ServedApi extends ApiSchemas {
  readonly name: string;
  readonly versions: readonly [number, number];
  readonly advertisedMin: number;
  readonly notes: string;
  readonly isLongPoll: boolean;
  readonly needs: ((request: never) => string | undefined) | undefined;
  handle(broker: never, request: never, context: never): unknown;
}

/** What identifies the sender of a request: a part of RequestContext (handlers/handler.ts). */
export interface ClientIdentity {
  readonly principal: Principal;
  readonly clientHost: string;
  readonly member?: NodeId;
}

/** Decides what the client of a connection may do (parts/security/access/access-control.ts). */
export interface AccessService {
  /** Changes whenever an ACL or a user does. */
  readonly version: number;
  /** Calls the listener after each such change. The returned function removes it. */
  onChange(listener: () => void): () => void;
  /** Whether `handle` does anything for requests of this API. */
  concerns(api: Pick<ServedApi, 'key'>): boolean;
  handle(
    api: ServedApi,
    request: unknown,
    context: ClientIdentity,
    proceed: (request: unknown) => unknown,
  ): unknown;
  /** The answer to a request that has waited, or what the client gets in its place because its rights have ended. */
  release(
    api: ServedApi,
    request: unknown,
    context: ClientIdentity,
    checkedVersion: number,
    answer: unknown,
  ): unknown;
  mayDo(
    client: ClientIdentity,
    operation: Operation,
    resource: { readonly type: ResourceType; readonly name: string },
  ): boolean;
  /** The function answers by the ACLs at the time of its call. Undefined for a member of the cluster. */
  readableTopics(context: ClientIdentity, api: string): ((topic: string) => boolean) | undefined;
  /** Why a client may not use an entrance that needs a right on the cluster. Undefined if it may. */
  refusalAt(entrance: string, client: ClientIdentity, operation: Operation): string | undefined;
  /** Whether a client may make the broker connect to other machines. */
  mayReachOut(client: ClientIdentity): boolean;
}

/** Forwards client requests to the controller when that is another broker. */
export interface Forwarding {
  /** Undefined if this broker answers the request itself. */
  forward(api: ApiSchemas, apiVersion: number, body: unknown): Promise<unknown> | undefined;
}

/** Relays client requests to leaders that clients cannot reach. */
export interface RequestRelay {
  /** Undefined if this broker answers the whole request. */
  answer(
    api: ApiSchemas,
    apiVersion: number,
    body: unknown,
    answerHere: (body: unknown) => unknown,
  ): Promise<unknown> | undefined;
  /** Undefined if this broker leads the partition, or if clients can reach its leader. */
  partition(
    target: FetchTarget,
    isolation: 'readCommitted' | 'readUncommitted',
  ): ReadablePartition | undefined;
}
