/** What an app passes to `defineObject` and `route`, and what it gets. */
import type { Durable } from '@odradek/actors/on-demand';
import type { BlobStore, Logger } from '@odradek/ports';
import type { App, User } from '@odradek/rooms/app';
import type { OnlineMember, RoomServer, ServerRoom } from '@odradek/rooms/server';
import type { R2BucketLike } from '@odradek/storage/blobs/r2';
import type { KafkaEntrance } from './kafka-entrance.ts';

/** The options of an object. */
export interface ObjectOptions {
  /** The result of `defineApp`. */
  readonly app: App;
  /** A binding to R2, such as `env.FILES`. An app with files needs it. Each object keeps its files below its own id. */
  readonly bucket?: R2BucketLike;
  /** A store of your own, in place of `bucket`. */
  readonly blobs?: BlobStore;
  /** The kinds of durable actors that the object runs. By default those of the app. */
  readonly actors?: readonly Durable[];
  /**
   * The path of the pages' WebSocket. Streams are below it.
   *
   * @defaultValue '/bus'
   */
  readonly path?: string;
  /** Configuration with Kafka's keys, for example `sasl.oauthbearer.jwks.endpoint.url` to verify the pages' tokens. */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /** The address that Kafka's clients receive in the metadata, for example "events.example.org:443". */
  readonly address?: string;
  /**
   * The object goes to sleep after this time without work.
   *
   * @defaultValue 10000
   */
  readonly sleepAfterMs?: number;
  /** By default warnings and errors go to the console, and so to Cloudflare's logs. */
  readonly logger?: Logger;
}

/** What the function that is given to `defineObject` learns about its object. */
export interface ObjectContext {
  /** The name of the object, which `route` has chosen. For an object without a name, its id. */
  readonly tenant: string;
  /** For rules and actors. It cannot be used before the function has returned. */
  readonly odradek: EdgeRooms;
}

/** A room as the app's server code uses it at the edge. No rule applies, except to a read with a `user`. */
export interface EdgeRoom extends Omit<ServerRoom, 'members'> {
  /** Who shows their presence here. With a `user`, it rejects unless the `read` rule lets that user in. */
  members<U extends User>(options?: { readonly user: U }): Promise<OnlineMember[]>;
}

/** What the app's own code can do in an object. Each call wakes it. */
export interface EdgeRooms
  extends Pick<RoomServer, 'recheck' | 'listRooms' | 'eraseAuthor' | 'failures'>, KafkaEntrance {
  room(name: string): EdgeRoom;
}

/** The options of `route`. */
export interface RouteOptions {
  /**
   * The name of the object that serves a request, or undefined if there is no such tenant. Every name makes an object,
   * which costs money, so accept only those that you know.
   */
  readonly tenant: (request: Request) => string | undefined | Promise<string | undefined>;
  /**
   * The same as the object's `path`.
   *
   * @defaultValue '/bus'
   */
  readonly path?: string;
}

/** A binding to Durable Objects, such as `env.TENANTS`. */
export interface ObjectNamespace<Id> {
  idFromName(name: string): Id;
  get(id: Id): { fetch(request: Request): Promise<Response> };
}
