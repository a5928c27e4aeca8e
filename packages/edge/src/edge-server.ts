/** Takes the events of a Durable Object, and decides which of them are worth waking up for. */
import type { Durable } from '@odradek/actors/on-demand';
import { createRefusalLog, createUpgradeCheck, verifierOf, type RefusalLog } from '@odradek/http';
import { checkOptions } from '@odradek/ports/options';
import { isApp } from '@odradek/rooms/app';
import {
  CallTracer,
  ROOM_METHODS,
  checkRoomName,
  nameOfTopic,
  placeOfCall,
  type CallPlace,
} from '@odradek/rooms/server';
import { SUBPROTOCOL, frameHead } from '@odradek/rooms/wire';
import { PING_TEXT, PONG_TEXT } from '@odradek/transport/to-the-edge';
import { answerAlarm } from './alarm-retries.ts';
import type { EdgeRoom, EdgeRooms, ObjectOptions } from './api.ts';
import { consoleLogger } from './console-logger.ts';
import { kafkaEntranceOf } from './kafka-entrance.ts';
import { Notes } from './notes.ts';
import { blobsOf } from './object-blobs.ts';
import { OBJECT_OPTIONS } from './object-options.ts';
import { discard, summaryOf } from './pages/attachments.ts';
import { closeSocket } from './pages/page-socket.ts';
import { DEFAULT_PATH } from './route.ts';
import { RunningApp } from './running-app.ts';
import {
  addressOf,
  answerWithoutWaking,
  isUpgrade,
  refusal,
  type AlarmInfo,
  type HibernatingSocket,
  type ObjectState,
} from './runtime.ts';
import { SLEEP_AFTER_MS, settingsOf, type Settings } from './settings.ts';
import { Sleeper } from './sleeper.ts';
import { WATCHDOG_MS } from './waking-alarm.ts';

const INTERNAL_ERROR = 1011;

export class EdgeServer {
  readonly rooms: EdgeRooms;
  readonly #state: ObjectState;
  readonly #settings: Settings;
  readonly #path: string;
  readonly #sleeper: Sleeper<RunningApp>;
  readonly #checkUpgrade: ReturnType<typeof createUpgradeCheck>;
  readonly #logRefusal: RefusalLog;
  readonly #tracer = new CallTracer();
  readonly #closedSockets = new Set<HibernatingSocket>();

  /** Throws RangeError for invalid options. */
  constructor(state: ObjectState, tenant: string, options: ObjectOptions) {
    checkOptions('defineObject', options, OBJECT_OPTIONS, options?.logger);
    if (!isApp(options?.app)) throw new RangeError('`app` must be a result of defineApp()');
    const { app, path = DEFAULT_PATH, sleepAfterMs = SLEEP_AFTER_MS } = options;
    const {
      actors = (app.actors ?? []) as readonly Durable[],
      logger = consoleLogger({ tenant }),
    } = options;
    const settings = settingsOf({ ...options, logger, hasApp: true });
    const { clock } = settings.host;
    this.#state = state;
    this.#settings = settings;
    this.#path = path;
    this.#checkUpgrade = createUpgradeCheck(app.origins, []);
    this.#logRefusal = createRefusalLog(logger, clock);
    const identification = {
      app,
      verify: verifierOf(settings.parsed.config, logger),
      onInvalidToken: (reason: string) => this.#logRefusal(`a page's token is invalid: ${reason}`),
    };
    const parts = {
      state,
      settings,
      identification,
      blobs: blobsOf(state, options),
      actors,
      path,
      sleepAfterMs,
      closedSockets: this.#closedSockets,
    };
    const start = async (): Promise<RunningApp> =>
      RunningApp.start({ ...parts, notes: await Notes.read(state.storage) });
    const sleeper = (this.#sleeper = new Sleeper({ start, sleepAfterMs, clock, logger }));
    this.rooms = {
      ...kafkaEntranceOf(settings, sleeper),
      room: (name) => this.#room(name),
      recheck: (selection) =>
        this.#call({ method: 'recheck', room: selection?.room }, (rooms) =>
          rooms.recheck(selection),
        ),
      eraseAuthor: (author, chosen) =>
        this.#call({ method: 'eraseAuthor' }, (rooms) => rooms.eraseAuthor(author, chosen)),
      failures: (handler) => ({
        list: () =>
          this.#call({ method: 'failures.list' }, (rooms) => rooms.failures(handler).list()),
        retry: (id) =>
          this.#call({ method: 'failures.retry' }, (rooms) => rooms.failures(handler).retry(id)),
        discard: (id) =>
          this.#call({ method: 'failures.discard' }, (rooms) =>
            rooms.failures(handler).discard(id),
          ),
      }),
      listRooms: (topic, page) =>
        this.#call({ method: 'listRooms', topic: nameOfTopic(topic) }, (rooms) =>
          rooms.listRooms(topic, page),
        ),
    };
    answerWithoutWaking(state, PING_TEXT, PONG_TEXT);
  }

  async fetch(request: Request): Promise<Response> {
    const isOfPage = new URL(request.url).pathname === this.#path;
    const refused = isOfPage ? this.#refusalOfPage(request) : undefined;
    if (refused !== undefined) return refused;
    try {
      return await this.#sleeper.use(
        opened(({ http, sockets }) => {
          if (!isOfPage) return http.fetch(request, { address: addressOf(request) });
          if (sockets.makeRoom()) return sockets.accept(request);
          return this.#refuse(
            request,
            503,
            'too many pages are connected or signing in: see max.connections',
          );
        }),
      );
    } catch (error) {
      this.#settings.logger.error('the object cannot wake up', { error });
      return refusal(503, "the rooms cannot start: see the server's log");
    }
  }

  async onMessage(socket: HibernatingSocket, message: ArrayBuffer | string): Promise<void> {
    const receive = ({ sockets }: RunningApp): void => sockets.get(socket)?.receive(message);
    const { running } = this.#sleeper;
    if (running?.isOpen) return receive(running);
    // Receipts and pongs that were on their way when the object fell asleep. A hidden page's pong shows it again.
    if (typeof message === 'string') return;
    if (isPong(message) && summaryOf(socket)?.isHidden === false) return;
    await this.#wakeFor(socket, receive);
  }

  async onClose(socket: HibernatingSocket): Promise<void> {
    closeSocket(socket, 1000);
    if (this.#sleeper.isAsleep && summaryOf(socket)?.showsPresence !== true)
      return discard(socket, this.#state.storage);
    this.#closedSockets.add(socket);
    await this.#wakeFor(socket, ({ sockets }) => sockets.get(socket)?.close());
    this.#closedSockets.delete(socket);
  }

  /** Whatever is due is done by waking up, or before the next sleep. */
  onAlarm(info?: AlarmInfo): Promise<void> {
    const { host, logger } = this.#settings;
    const { storage } = this.#state;
    return answerAlarm(storage, logger, info, () =>
      this.#sleeper.visit(() => storage.setAlarm(host.clock.wallTimeMs() + WATCHDOG_MS)),
    );
  }

  async #wakeFor(socket: HibernatingSocket, work: (running: RunningApp) => void): Promise<void> {
    try {
      await this.#sleeper.visit(opened(work));
    } catch (error) {
      this.#settings.logger.error('the object cannot wake up', { error });
      abandonSocket(socket);
    }
  }

  #refusalOfPage(request: Request): Response | undefined {
    const protocols = request.headers.get('sec-websocket-protocol')?.split(',') ?? [];
    if (!isUpgrade(request) || !protocols.some((name) => name.trim() === SUBPROTOCOL))
      return refusal(426, `${this.#path} needs a WebSocket with the subprotocol ${SUBPROTOCOL}`, {
        upgrade: 'websocket',
      });
    const verdict = this.#checkUpgrade(request);
    return verdict.allowed ? undefined : this.#refuse(request, 403, verdict.reason);
  }

  #refuse(request: Request, status: number, reason: string): Response {
    this.#logRefusal(`a page's WebSocket was refused: ${reason}`, {
      remoteAddress: addressOf(request),
    });
    return refusal(status, reason);
  }

  #room(name: string): EdgeRoom {
    checkRoomName(name);
    const methods = ROOM_METHODS.map((method) => [
      method,
      (...args: unknown[]) =>
        this.#call(
          placeOfCall(method, name, args),
          (rooms) => {
            const room = rooms.room(name);
            return Reflect.apply(room[method], room, args);
          },
          method === 'delete' ? name : undefined,
        ),
    ]);
    return {
      name,
      ...(Object.fromEntries(methods) as Omit<EdgeRoom, 'name' | 'members'>),
      members: (options) =>
        this.#call({ method: 'members', room: name }, async (rooms) => {
          const room = rooms.room(name);
          return options === undefined ? room.members() : room.members(options);
        }),
    };
  }

  /** The room server sees the call only when the object is awake, and then the caller's stack is gone. */
  #call<Result>(
    place: CallPlace,
    work: (rooms: RunningApp['rooms']) => Result | Promise<Result>,
    deletedRoom?: string,
  ): Promise<Result> {
    const run = opened(({ rooms }) => work(rooms));
    return this.#tracer.run(place, () =>
      this.#sleeper.use((running) =>
        deletedRoom !== undefined && running.rooms.isStateFull()
          ? running.makeSpace(deletedRoom).then(() => run(running))
          : run(running),
      ),
    );
  }
}

/** In an open app the work begins at once, so that calls keep their order. */
const opened =
  <Result>(work: (running: RunningApp) => Result | Promise<Result>) =>
  (running: RunningApp): Result | Promise<Result> =>
    running.isOpen ? work(running) : running.open().then(() => work(running));

/** For a page whose message is lost: it has to begin again. */
export function abandonSocket(socket: HibernatingSocket): void {
  socket.serializeAttachment(null);
  closeSocket(socket, INTERNAL_ERROR);
}

function isPong(message: ArrayBuffer): boolean {
  const [bytes, pong] = [new Uint8Array(message), frameHead({ type: 'pong' })];
  return bytes.length === pong.length && pong.every((byte, at) => bytes[at] === byte);
}
