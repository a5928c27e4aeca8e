/** Admits a request, and passes it to the part that serves its path. */
import type { RoomServer } from '@odradek/rooms/server';
import { baseOf } from '@odradek/transport/http';
import type { HttpHandler, HttpHandlerOptions } from './api.ts';
import { serveAction } from './backend/actions.ts';
import { checkKey } from './backend/keys.ts';
import { HttpError, decoded, unavailable, type Reply } from './call.ts';
import { FileRoutes } from './files/index.ts';
import { ticketIn } from './files/tickets.ts';
import { TUS_HEADERS } from './files/uploads.ts';
import { Budget } from './front/budget.ts';
import type { Exchange } from './front/exchange.ts';
import { FetchExchange } from './front/fetch-exchange.ts';
import { OpenCall, type Front } from './front/open-call.ts';
import { createRequestCheck } from './front/origins.ts';
import { Responder, replyTo } from './front/responder.ts';
import { HttpPages } from './pages/http-pages.ts';
import { createRefusalLog } from './refusal-log.ts';
import { createStreams, type Streams } from './streams/index.ts';

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'DELETE'];
const ALLOW = METHODS.join(', ');
const UPLOAD_ALLOW = 'HEAD, PATCH, POST';
const FILE_ROUTE = /^(?:status(?:$|\?)|uploads\/|content\/)/;
const START_TIMEOUT_MS = 10_000;
const WAITING_MAX = 10_000;
/** Whose share of the handler's memory the backends use. No user's id is empty. */
const BACKENDS = '';
const STOPPING = 'the server is stopping';

/** Returns a test of whether the handler at `path` serves a path, which may have a query. All others stay the app's. */
export function servedBelow(path: string, hasFiles = false): (target: string) => boolean {
  const parts = ['streams', 'pages', 'backend'].map((part) => `${baseOf(path)}/${part}/`);
  const files = `${baseOf(path)}/files/`;
  const isOfFiles = (target: string): boolean =>
    target.startsWith(files) && FILE_ROUTE.test(target.slice(files.length));
  return (target) =>
    parts.some((part) => target.startsWith(part)) || (hasFiles && isOfFiles(target));
}

export function createHttpHandler(
  options: HttpHandlerOptions,
  streams: Streams = createStreams(options, `${baseOf(options.path)}/streams/`),
): HttpHandler {
  const { server, verify, entrance, clock, logger } = options;
  const { app } = server;
  const base = baseOf(options.path);
  const files = server.files && new FileRoutes(server.files, clock);
  const isServed = servedBelow(options.path, files !== undefined);
  const refusalOf = createRequestCheck(app.origins, options.allowedHosts);
  const logRefusal = createRefusalLog(logger, clock);
  const onInvalidToken = (reason: string): void => logRefusal(`a token is invalid: ${reason}`);
  const front: Front = {
    clock,
    identification: { app, verify, entrance, onInvalidToken },
    logRefusal,
    budget: new Budget(options.bufferBytes),
    accounts: new Map(),
    ofStrangers: { bytes: 0 },
    waitingMax: options.maxConnections ?? WAITING_MAX,
    waiting: 0,
    strangers: 0,
  };
  const pages = new HttpPages(server, front, options.random, options.bufferBytes / 2);
  const open = new Map<Responder, Exchange>();
  let [isReady, isClosed] = [false, false];
  const started = server.serving.then(
    () => (isReady = true),
    () => false,
  );

  async function answer(exchange: Exchange, call: OpenCall, responder: Responder): Promise<Reply> {
    const { method, target } = exchange;
    if (!isServed(target))
      throw new HttpError(
        404,
        `streams are at ${base}/streams/TOPIC/ROOM, and this is no such path`,
      );
    const [part, name = '', ...rest] = target
      .split('?', 1)[0]!
      .slice(base.length + 1)
      .split('/');
    const fileRoute = part === 'files' ? name : undefined;
    const refusal = refusalOf(exchange, fileRoute === 'content' && ticketIn(call) !== undefined);
    if (refusal === undefined) responder.origin = exchange.header('origin');
    else logRefusal(`a request was refused: ${refusal}`, { remoteAddress: exchange.address });
    // Without the header that allows its origin, a browser does not go on.
    if (method === 'OPTIONS') return preflight(exchange, fileRoute === 'uploads');
    if (refusal !== undefined) throw new HttpError(403, refusal);
    if (fileRoute === undefined && !METHODS.includes(method))
      throw new HttpError(405, `the methods are ${ALLOW}`, { allow: ALLOW });
    if (isClosed) throw unavailable(STOPPING);
    const starting = (): HttpError => unavailable('the rooms are starting');
    if (!isReady && !(await call.waitFor(() => started, START_TIMEOUT_MS, starting)))
      throw unavailable('the rooms cannot start');
    if (fileRoute !== undefined) return files!.serve(call, fileRoute, rest);
    if (part === 'pages') return pages.serve(call, [name, ...rest].join('/'));
    if (part === 'backend') return serveBackend(server, call, [name, ...rest].join('/'));
    return streams.serve(call, decoded(name), decoded(rest.join('/')));
  }

  async function serve(exchange: Exchange): Promise<void> {
    const call = new OpenCall(exchange, front);
    const responder = new Responder(exchange, call, clock);
    open.set(responder, exchange);
    call.onOver(() => open.delete(responder));
    if (isClosed) exchange.makeLast();
    try {
      exchange.start(responder);
      await responder.send(await answer(exchange, call, responder));
    } catch (error) {
      const isExpected = error instanceof HttpError;
      // The query can have a token.
      const [path] = exchange.target.split('?', 1);
      if (!isExpected && !isClosed) logRefusal('an HTTP request has failed', { path, error });
      await responder.send(
        replyTo(
          isExpected ? error : new HttpError(500, "the request failed: see the server's log"),
        ),
      );
    }
  }

  const begin = (exchange: Exchange): void =>
    void serve(exchange).catch((error: unknown) => {
      logger.error('an HTTP response cannot be sent', { error });
      exchange.abort();
    });

  return {
    serve: begin,
    fetch: (request, client) =>
      new Promise((resolve) => begin(new FetchExchange(request, client?.address, resolve))),
    get isBusy() {
      return open.size > 0 || pages.count > 0;
    },
    close() {
      isClosed = true;
      for (const [responder, exchange] of open) {
        exchange.makeLast();
        responder.cutOff(STOPPING);
      }
      pages.close();
    },
  };
}

function serveBackend(server: RoomServer, call: OpenCall, action: string): Promise<Reply> {
  checkKey(call, server.app.backendKeys ?? []);
  call.belongTo(BACKENDS);
  return serveAction(server, call, action);
}

/** An allowed page may send any header, because `authenticate` may ask for any. */
const preflight = (exchange: Exchange, isOfUpload: boolean): Reply => ({
  status: 204,
  headers: {
    ...(isOfUpload && TUS_HEADERS),
    allow: isOfUpload ? UPLOAD_ALLOW : ALLOW,
    'access-control-allow-methods': isOfUpload ? UPLOAD_ALLOW : ALLOW,
    'access-control-allow-headers': exchange.header('access-control-request-headers') ?? '',
    'access-control-max-age': '7200',
  },
});
