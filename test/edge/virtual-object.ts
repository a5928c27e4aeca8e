/**
 * Stands in for Cloudflare's runtime, in virtual time: one Durable Object with its storage, alarm and WebSockets. Like
 * the real one, it loses its instance after ten seconds without a timer or an event.
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import { EdgeServer } from '@odradek/edge/server';
import { longTimers, type Clock } from '@odradek/ports';
import { SUBPROTOCOL, connectToRooms, type RoomClient } from '@odradek/rooms/client';
import { SeededRandom } from '../../packages/simulator/src/seeded-random.ts';
import { dialRoomServer } from '@odradek/transport/to-the-edge';
import type { WebSocketClass } from '@odradek/transport/websocket-client';
import { inject, onTestFinished, vi } from 'vitest';
import {
  createTestStorage,
  type TestStorage,
} from '../../packages/storage/src/durable-object/sql-js.testing.ts';

declare module 'vitest' {
  interface ProvidedContext {
    hasOwnProcess: boolean;
  }
}

type State = ConstructorParameters<typeof EdgeServer>[0];
export type Options = ConstructorParameters<typeof EdgeServer>[2];
type Message = ArrayBuffer | string;

const EVICTION_MS = 10_000;
const ATTACHMENT_BYTES_MAX = 16 * 1024;
const VALUE_BYTES_MAX = 2_000_000;
const TAG_BYTES = 16;
const STEP_MS = 10;
const LATENCY_MS = 20;

/** The object's end of a WebSocket. */
export class Link {
  /** What the page has not read, while `isStalled` is set. */
  readonly unread: Message[] = [];
  isStalled = false;
  isOpen = true;
  toPage: (event: Event) => void = () => {};
  #attachment: unknown = null;

  send(data: Uint8Array | string): void {
    if (!this.isOpen) throw new TypeError('the WebSocket is closed');
    this.unread.push(typeof data === 'string' ? data : Uint8Array.from(data).buffer);
    this.flush();
  }

  flush(): void {
    if (this.isStalled) return;
    for (const data of this.unread.splice(0))
      this.toPage(Object.assign(new Event('message'), { data }));
  }

  close(code = 1000, reason = ''): void {
    if (this.isOpen) this.toPage(Object.assign(new Event('close'), { code, reason }));
    this.isOpen = false;
  }

  serializeAttachment(value: unknown): void {
    if (JSON.stringify(value).length > ATTACHMENT_BYTES_MAX) throw new Error('it is too large');
    this.#attachment = structuredClone(value);
  }

  deserializeAttachment(): unknown {
    return structuredClone(this.#attachment);
  }
}

export class VirtualObject {
  /** How often an instance was created, and how often an event has run its code. */
  instances = 0;
  events = 0;
  alarmAtMs: number | undefined;
  /** Changes of the alarm and of `values`. Cloudflare bills each as a row. */
  otherWrites = 0;
  /** All WebSockets that were ever accepted. */
  readonly links: Link[] = [];
  readonly logged: string[] = [];
  readonly values = new Map<string, unknown>();
  readonly timers = new Set<unknown>();
  #options: Options;
  readonly storage: TestStorage;
  /** For everything but the object. */
  readonly #clock: Clock;
  #server: EdgeServer | undefined;
  #autoResponse: { readonly request: string; readonly response: string } | undefined;
  #alarm: ReturnType<Clock['setTimeout']> | undefined;
  #usedMs = 0;
  #pages = 0;

  static async start(options: Options): Promise<VirtualObject> {
    // A timer that an earlier file renews would count as the object's, and keep it awake.
    if (!inject('hasOwnProcess'))
      throw new Error('add this file to TIMER_TESTS in vitest.config.ts');
    // Virtual time would not wait for these imports.
    await Promise.all([import('jose'), import('../../packages/broker/src/parts/all.ts')]);
    return new VirtualObject(options, await createTestStorage());
  }

  private constructor(options: Options, sql: TestStorage) {
    const note = (message: string, fields?: { error?: unknown }): void =>
      void this.logged.push(`${message} ${fields?.error ?? ''}`);
    const logger = { debug() {}, info() {}, warn: note, error: note, child: () => logger };
    this.#options = { logger, ...options };
    this.storage = sql;
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
    const { setTimeout: set, clearTimeout: clear } = globalThis;
    this.#clock = {
      wallTimeMs: () => Date.now(),
      monotonicMs: () => performance.now(),
      ...longTimers(set, clear),
    };
    vi.stubGlobal('setTimeout', (run: () => void, delayMs: number) => {
      const timer = set(() => {
        this.timers.delete(timer);
        this.#usedMs = Date.now();
        run();
      }, delayMs);
      return (this.timers.add(timer), timer);
    });
    vi.stubGlobal(
      'clearTimeout',
      (timer: NodeJS.Timeout) => (this.timers.delete(timer), clear(timer)),
    );
    vi.stubGlobal('origin', 'https://app.test');
    vi.stubGlobal('WebSocket', Object);
    vi.stubGlobal('WebSocketPair', function WebSocketPair() {
      const link = new Link();
      return [link, link];
    });
    vi.stubGlobal('WebSocketRequestResponsePair', function Pair(request: string, response: string) {
      return { request, response };
    });
    vi.stubGlobal('Response', UpgradeResponse);
    encryptWithoutThreads();
    onTestFinished(() => {
      vi.unstubAllGlobals();
      vi.useRealTimers();
      sql.close();
    });
  }

  get writtenRows(): number {
    return this.storage.writtenRows();
  }

  /** Creates an instance if there is none, as any event does. */
  get server(): EdgeServer {
    if (this.timers.size === 0 && Date.now() - this.#usedMs >= EVICTION_MS)
      this.#server = undefined;
    this.#usedMs = Date.now();
    this.events++;
    if (this.#server === undefined) this.instances++;
    return (this.#server ??= new EdgeServer(this.#state(), 'tenant', this.#options));
  }

  /** Ends the instance at once. Unlike Cloudflare, it leaves the WebSockets open. */
  crash(): void {
    for (const timer of this.timers) clearTimeout(timer as NodeJS.Timeout);
    this.#server = undefined;
  }

  /** The next event creates an instance with these options. */
  deploy(options: Options): void {
    this.crash();
    this.#options = { ...this.#options, ...options };
  }

  setAlarm(atMs: number | undefined): void {
    if (this.#alarm !== undefined) this.#clock.clearTimeout(this.#alarm);
    this.alarmAtMs = atMs;
    if (atMs === undefined) return;
    const ring = (): void => {
      this.alarmAtMs = undefined;
      void this.server.onAlarm();
    };
    this.#alarm = this.#clock.setTimeout(ring, atMs - Date.now());
  }

  async wait(ms: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(ms);
  }

  async until(isDone: () => boolean, limitMs = 60_000): Promise<void> {
    for (const endMs = Date.now() + limitMs; !isDone(); await this.wait(STEP_MS))
      if (Date.now() > endMs)
        throw new Error(`${isDone} is false. Logged: ${this.logged.join('; ')}`);
  }

  async result<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = (): boolean => (isSettled = true);
    promise.then(settle, settle);
    await this.until(() => isSettled);
    return promise;
  }

  /** The real client. The app finds `user` in the header `x-user`. */
  connect(
    user: string,
    credentials?: () => Promise<string>,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<RoomClient> {
    const clock = this.#clock;
    const WebSocket = this.#socketClass({ ...headers, 'x-user': user });
    return this.result(
      connectToRooms({
        address: 'the object',
        clock,
        random: new SeededRandom(++this.#pages, user),
        dial: () => dialRoomServer('wss://app.test/bus', { WebSocket, clock }),
        onError: (error) => this.logged.push(`${user}: ${error}`),
        ...(credentials && { credentials }),
      }),
    );
  }

  #socketClass(headers: Readonly<Record<string, string>>): WebSocketClass {
    const later = (run: () => unknown): void => void this.#clock.setTimeout(run, LATENCY_MS);
    const open = async (page: EventTarget): Promise<Link> => {
      const upgrade = { upgrade: 'websocket', 'sec-websocket-protocol': SUBPROTOCOL };
      const request = new Request('https://app.test/bus', { headers: { ...upgrade, ...headers } });
      const { webSocket: link } = (await this.server.fetch(request)) as UpgradeResponse;
      later(() => page.dispatchEvent(new Event(link === undefined ? 'close' : 'open')));
      if (link === undefined) return new Link();
      link.toPage = (event) => later(() => page.dispatchEvent(event));
      link.isStalled = false;
      link.flush();
      return link;
    };
    const toObject = (link: Link, data: Message): unknown => {
      if (!link.isOpen) return undefined;
      return data === this.#autoResponse?.request
        ? link.send(this.#autoResponse.response)
        : this.server.onMessage(link, data);
    };
    const close = (link: Link): unknown => link.isOpen && (link.close(), this.server.onClose(link));
    return class extends EventTarget {
      binaryType = 'arraybuffer';
      readonly #link = open(this);

      send(data: Uint8Array | string): void {
        const copy = typeof data === 'string' ? data : Uint8Array.from(data).buffer;
        void this.#link.then((link) => later(() => toObject(link, copy)));
      }

      close(): void {
        void this.#link.then((link) => later(() => close(link)));
      }
    } as unknown as WebSocketClass;
  }

  #state(): State {
    const { values } = this;
    const billed = async <T>(result: T): Promise<T> => (this.otherWrites++, result);
    return {
      id: { name: 'tenant' },
      storage: {
        ...this.storage,
        get: async (key) => structuredClone(values.get(key)),
        async put(key, value) {
          if (value instanceof Uint8Array && value.length > VALUE_BYTES_MAX)
            throw new Error('the value is too large');
          await billed(values.set(key, structuredClone(value)));
        },
        delete: (key) => billed(values.delete(key)),
        list: async ({ prefix }) => new Map([...values].filter(([key]) => key.startsWith(prefix))),
        getAlarm: async () => this.alarmAtMs ?? null,
        setAlarm: async (atMs) => billed(this.setAlarm(atMs)),
        deleteAlarm: () => billed(this.setAlarm(undefined)),
      },
      acceptWebSocket: (link) =>
        void this.links.push(Object.assign(link as Link, { isStalled: true })),
      getWebSockets: () => this.links.filter(({ isOpen }) => isOpen),
      setWebSocketAutoResponse: (pair) => void (this.#autoResponse = pair),
      abort: () => this.crash(),
    };
  }
}

/** Node's `crypto.subtle` works in other threads, which virtual time would not wait for. */
function encryptWithoutThreads(): void {
  const { subtle } = crypto;
  const importKey = subtle.importKey.bind(subtle);
  type Cipher = (how: { iv: Uint8Array }, key: Uint8Array, bytes: Uint8Array) => Promise<Buffer>;
  const encrypt: Cipher = async ({ iv }, key, bytes) => {
    const cipher = createCipheriv('aes-256-gcm', key, iv);
    return Buffer.concat([cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
  };
  const decrypt: Cipher = async ({ iv }, key, bytes) => {
    const cipher = createDecipheriv('aes-256-gcm', key, iv).setAuthTag(bytes.subarray(-TAG_BYTES));
    return Buffer.concat([cipher.update(bytes.subarray(0, -TAG_BYTES)), cipher.final()]);
  };
  const keyOf = async (...given: unknown[]): Promise<unknown> =>
    given[2] === 'AES-GCM' ? given[1] : Reflect.apply(importKey, subtle, given);
  const spies = [
    vi.spyOn(subtle, 'importKey').mockImplementation(keyOf as never),
    vi.spyOn(subtle, 'encrypt').mockImplementation(encrypt as never),
    vi.spyOn(subtle, 'decrypt').mockImplementation(decrypt as never),
  ];
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
}

/** Node's own class refuses the status 101. */
class UpgradeResponse extends Response {
  readonly webSocket: Link | undefined;

  constructor(body: string | null, init: ResponseInit & { readonly webSocket?: Link } = {}) {
    super(body, init.status === 101 ? {} : init);
    this.webSocket = init.webSocket;
  }
}
