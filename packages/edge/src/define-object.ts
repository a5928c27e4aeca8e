import { DurableObject } from 'cloudflare:workers';
import { answerAlarm } from './alarm-retries.ts';
import type { EdgeRooms, ObjectContext, ObjectOptions } from './api.ts';
import { consoleLogger } from './console-logger.ts';
import { EdgeServer, abandonSocket } from './edge-server.ts';
import type { AlarmInfo, HibernatingSocket, ObjectState } from './runtime.ts';

/** A Durable Object that serves an app. It needs its alarm and its hibernating WebSockets for itself. */
export interface AppObject<Env> {
  readonly ctx: ObjectState;
  readonly env: Env;
  /** For your own methods. */
  readonly odradek: EdgeRooms;
  fetch(request: Request): Promise<Response>;
}

/**
 * Returns the class of a Durable Object that serves an app's rooms, streams and durable actors, and hibernates while
 * nothing happens. `optionsOf` is called whenever Cloudflare creates an instance, so also after each hibernation. If it
 * throws, the event fails, and the next event calls it again.
 *
 * @example
 * ```js
 * import { defineObject } from 'odradek/edge';
 * import { app } from './app.js';
 *
 * export class Tenant extends defineObject(() => ({ app })) {
 *   announce(text) {
 *     return this.odradek.room('news').publish('messages', { value: { text } });
 *   }
 * }
 * ```
 */
export const defineObject = <Env = unknown>(
  optionsOf: (env: Env, context: ObjectContext) => ObjectOptions,
): new (ctx: ObjectState, env: Env) => AppObject<Env> =>
  class extends DurableObject {
    declare readonly ctx: ObjectState;
    declare readonly env: Env;
    /** A field, and no getter: callers in other workers can read getters. */
    readonly odradek: EdgeRooms = {
      room: (name) => this.#server().rooms.room(name),
      recheck: async (selection) => this.#server().rooms.recheck(selection),
      listRooms: async (topic, page) => this.#server().rooms.listRooms(topic, page),
      eraseAuthor: async (author, chosen) => this.#server().rooms.eraseAuthor(author, chosen),
      failures: (handler) => this.#server().rooms.failures(handler),
      accept: (request) => this.#server().rooms.accept(request),
      connect: async (options) => this.#server().rooms.connect(options),
    };
    readonly #tenant: string;
    #created: EdgeServer | undefined;
    #isCreating = false;

    constructor(ctx: ObjectState, env: Env) {
      super(ctx, env);
      this.#tenant = ctx.id.name ?? ctx.id.toString();
      try {
        this.#server();
      } catch (error) {
        // If the constructor threw, `alarm` would not run, and could not set the next alarm.
        consoleLogger({ tenant: this.#tenant }).error('the object has no valid options', { error });
      }
    }

    async fetch(request: Request): Promise<Response> {
      return this.#server().fetch(request);
    }

    async webSocketMessage(
      socket: HibernatingSocket,
      message: ArrayBuffer | string,
    ): Promise<void> {
      return this.#serverFor(socket).onMessage(socket, message);
    }

    async webSocketClose(socket: HibernatingSocket): Promise<void> {
      return this.#serverFor(socket).onClose(socket);
    }

    async webSocketError(socket: HibernatingSocket): Promise<void> {
      return this.#serverFor(socket).onClose(socket);
    }

    alarm(info?: AlarmInfo): Promise<void> {
      if (this.#created !== undefined) return this.#created.onAlarm(info);
      const logger = consoleLogger({ tenant: this.#tenant });
      return answerAlarm(this.ctx.storage, logger, info, () => this.#server().onAlarm());
    }

    /** Asks for the options again if they have failed so far. */
    #server(): EdgeServer {
      if (this.#created !== undefined) return this.#created;
      if (this.#isCreating)
        throw new Error('`odradek` cannot be used before the options are returned');
      const [tenant, { ctx, env, odradek }] = [this.#tenant, this];
      this.#isCreating = true;
      try {
        return (this.#created = new EdgeServer(ctx, tenant, optionsOf(env, { tenant, odradek })));
      } finally {
        this.#isCreating = false;
      }
    }

    #serverFor(socket: HibernatingSocket): EdgeServer {
      try {
        return this.#server();
      } catch (error) {
        abandonSocket(socket);
        throw error;
      }
    }
  };
