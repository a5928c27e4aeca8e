// The worker of the tests. `POST /call/METHOD?tenant=NAME` calls a method of an object with the body's arguments.
import { DurableObject } from 'cloudflare:workers';
import { startBroker } from 'odradek/broker';
import { defineObject, route } from 'odradek/edge';
import { defineApp, topic } from 'odradek/rooms';
import { bells } from './bells.ts';
import { countsOf, watch } from './watched.js';

const always = () => true;
const appOf = ({ BRIEF_MS = 3000, HAS_ROWS }) =>
  defineApp({
    topics: [
      topic('messages', { keep: 'forever' }),
      topic('brief', { keep: { ms: BRIEF_MS } }),
      ...(HAS_ROWS ? [topic('tasks', { keep: 'latest' })] : []),
    ],
    actors: [bells],
    authenticate: (_, { token }) => token && { id: token },
    rooms: {
      'team/:id': {
        read: always,
        write: { messages: always, brief: always, ...(HAS_ROWS && { tasks: always }) },
        presence: true,
        streams: true,
      },
      'bell/:id': { read: always, send: always },
    },
    limits: { connection: { recordsPerSecond: 10_000 }, user: { recordsPerSecond: 10_000 } },
  });

const AppObject = defineObject((env) => ({ app: appOf(env), sleepAfterMs: env.SLEEP_AFTER_MS }));

export class Tenant extends AppObject {
  #counts;

  constructor(ctx, env) {
    const counts = watch(ctx);
    super(ctx, env);
    this.#counts = counts;
  }

  fetch(request) {
    this.#counts.events++;
    if (request.headers.has('upgrade')) this.#counts.sockets++;
    return super.fetch(request);
  }

  webSocketMessage(socket, message) {
    this.#counts.events++;
    return super.webSocketMessage(socket, message);
  }

  webSocketClose(socket) {
    this.#counts.events++;
    return super.webSocketClose(socket);
  }

  alarm() {
    this.#counts.events++;
    this.#counts.alarms++;
    return super.alarm();
  }

  /** Does not wake the object. */
  async look(text = '') {
    const query = 'SELECT 1 FROM odradek_pieces WHERE instr(bytes, CAST(? AS BLOB)) LIMIT 1';
    const isStored = text !== '' && this.ctx.storage.sql.exec(query, text).toArray().length > 0;
    const alarmMs = await this.ctx.storage.getAlarm();
    return { instance: this.#counts.instances, alarmMs, isStored };
  }

  publish(room, name, value) {
    return this.odradek.room(room).publish(name, { value });
  }

  async read(room, name) {
    return (await this.odradek.room(room).read(name)).map(({ value }) => value);
  }

  /** Gives each of the rooms a record. */
  async fill(first, count) {
    const bus = await this.odradek.connect();
    const rooms = Array.from({ length: count }, (_, index) => `team/${first + index}`);
    await Promise.all(rooms.map((room) => bus.send('messages', { key: room, value: room })));
    await bus.close();
  }
}

/** A broker without an app. */
export class Events extends DurableObject {
  #broker;

  constructor(ctx, env) {
    watch(ctx);
    super(ctx, env);
    this.#broker = startBroker({ storage: ctx.storage, sleepAfterMs: env.SLEEP_AFTER_MS });
  }

  async send(value, compression) {
    const producer = { mayCreateTopics: true, ...(compression && { compression }) };
    const bus = await (await this.#broker).connect({ producer });
    const { offset } = await bus.send('words', { value }).finally(() => bus.close());
    return offset;
  }
}

export default {
  async fetch(request, { TENANTS, EVENTS }) {
    const { pathname, searchParams } = new URL(request.url);
    const tenant = request.headers.get('x-tenant') ?? searchParams.get('tenant');
    if (pathname === '/counts') return Response.json(countsOf(tenant));
    if (!pathname.startsWith('/call/')) return route(request, TENANTS, { tenant: () => tenant });
    const object = (tenant === 'events' ? EVENTS : TENANTS).getByName(tenant);
    const result = await object[pathname.slice('/call/'.length)](...(await request.json()));
    return Response.json(result ?? null);
  },
};
