/**
 * The HTTP server of a broker, for health checks, metrics and the web console. WebSocket upgrade requests are passed to
 * a callback, the option `onUpgrade`.
 */
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import { setImmediate } from 'node:timers';
import type { Listener, Logger } from '@odradek/ports';
import { withoutQuery } from '@odradek/ports/errors';
import { listenError } from '@odradek/transport/tcp';
import type { ServerTls } from '@odradek/transport/tls';
import { createHostCheck } from '@odradek/transport/websocket';
import { isUploading } from './rooms/request-body.ts';

export interface HttpRequest {
  readonly method: 'GET' | 'HEAD';
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly socket: Socket;
}

export interface HttpReply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string | Uint8Array;
  /** Added to the security headers of every response. A header here replaces a security header of the same name. */
  readonly headers?: Readonly<Record<string, string>>;
}

export type HttpHandler = (request: HttpRequest) => HttpReply | Promise<HttpReply>;

export interface HttpServerOptions {
  /** As for `listenTcp`. */
  readonly isShared?: boolean | undefined;
  readonly host: string;
  /** 0 chooses a free port. */
  readonly port: number;
  /**
   * Handlers by path, for example '/metrics'. A path that ends with a slash also handles all paths below it that have
   * no handler of their own.
   */
  readonly routes: Readonly<Record<string, HttpHandler>>;
  /** Host names that are allowed in addition to localhost and IP addresses. */
  readonly allowedHosts?: readonly string[];
  /** Paths that answer to every host name, except with `?verbose`. */
  readonly pathsForAllHosts?: readonly string[];
  /**
   * Called for every upgrade request. The function must check the request itself. Without this option, upgrade requests
   * are rejected.
   */
  readonly onUpgrade?: (request: IncomingMessage, socket: Socket, head: Uint8Array) => void;
  /** Gets the requests that it takes, with any method. It must check them itself. */
  readonly mounted?:
    | {
        takes(target: string): boolean;
        handle(request: IncomingMessage, response: ServerResponse): void;
      }
    | undefined;
  readonly logger: Logger;
  readonly maxConnections?: number;
  /** Makes the server an HTTPS server. */
  readonly tls?: ServerTls | undefined;
}

/**
 * The broker's HTTP server. Its routes answer only GET and HEAD requests, and ignore their bodies. So they change
 * nothing. Pages of other sites cannot read their responses: the host name is checked against DNS
 * rebinding (see createHostCheck), and there are no CORS headers.
 */
export async function createHttpServer(options: HttpServerOptions): Promise<Listener> {
  const checkHost = createHostCheck(options.host, options.allowedHosts);
  const routes = new Map(Object.entries(options.routes));
  const server = options.tls
    ? await createSecureServer(options.tls, options.logger)
    : createServer(serverOptions);
  server.maxHeadersCount = headersMax;
  server.maxConnections = options.maxConnections ?? connectionsMaxDefault;

  const answer = async (request: IncomingMessage): Promise<HttpReply> => {
    const parsed = parse(request);
    const verdict = checkHost(request.headers.host);
    const isForAll =
      parsed !== undefined &&
      options.pathsForAllHosts?.includes(parsed.path) === true &&
      !parsed.query.has('verbose');
    if (!verdict.allowed && !isForAll) {
      options.logger.warn('rejected an HTTP request', {
        remoteAddress: request.socket.remoteAddress,
        reason: verdict.reason,
      });
      return text(403, verdict.reason);
    }
    if (parsed === undefined)
      return text(405, 'only GET and HEAD are supported', { allow: 'GET, HEAD' });
    const handler = routes.get(parsed.path) ?? routes.get(folderOf(parsed.path));
    return handler === undefined ? text(404, 'no page has this path') : handler(parsed);
  };

  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    if (options.mounted?.takes(request.url ?? '')) return options.mounted.handle(request, response);
    answer(request)
      .catch((error: unknown) => {
        options.logger.error('an HTTP request failed', { path: withoutQuery(request.url), error });
        return text(500, 'the request failed: see the log of the broker');
      })
      .then((reply) => send(response, request, reply))
      .catch(() => response.destroy());
  });
  server.on('upgrade', (request, socket, head) => {
    const isMounted = options.mounted?.takes(request.url ?? '');
    if (isMounted && declineHttp2(server, request, socket as Socket, head)) return;
    if (options.onUpgrade === undefined) refuseUpgrade(socket as Socket);
    else options.onUpgrade(request, socket as Socket, head);
  });
  server.on('clientError', ({ code = '' }: NodeJS.ErrnoException, socket) => {
    if (code === 'ERR_HTTP_REQUEST_TIMEOUT' && isUploading(socket)) return;
    // Browsers open connections ahead. They would take an answer on an unused one for that of their next request.
    if (socket.writable && code !== 'ECONNRESET' && (socket as Socket).bytesRead > 0)
      socket.end(
        `HTTP/1.1 ${STATUS_OF_ERROR[code] ?? '400 Bad Request'}\r\nConnection: close\r\n\r\n`,
      );
    socket.destroy();
  });
  return listen(server, options);
}

async function createSecureServer(tls: ServerTls, logger: Logger): Promise<Server> {
  // Node's TLS is loaded only when it is needed, so that a broker without TLS starts faster.
  const https = await import('./tls/https.ts');
  const server = https.createServer({ ...serverOptions, ...tls.serverOptions() });
  tls.attach(server, (remoteAddress, reason) =>
    logger.warn(`connection refused: ${reason}`, { remoteAddress }),
  );
  return server;
}

/** Returns a response with one line of plain text. */
export function text(
  status: number,
  line: string,
  headers: Readonly<Record<string, string>> = {},
): HttpReply {
  return { status, contentType: 'text/plain; charset=utf-8', body: `${line}\n`, headers };
}

/** The request line and the headers together. */
const headerBytesMax = 8 * 1024;
const headersMax = 64;
/** Connections with a slow request, or without a new request, are closed after these times. */
const headersTimeoutMs = 5_000;
const requestTimeoutMs = 10_000;
const timeoutCheckMs = 5_000;
const keepAliveTimeoutMs = 5_000;

const STATUS_OF_ERROR: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
};

const serverOptions: ServerOptions = {
  maxHeaderSize: headerBytesMax,
  requestTimeout: requestTimeoutMs,
  headersTimeout: headersTimeoutMs,
  keepAliveTimeout: keepAliveTimeoutMs,
  connectionsCheckingInterval: timeoutCheckMs,
  noDelay: true,
  shouldUpgradeCallback: (request) => !isOrdinary(request),
};

/** Includes WebSockets, which begin as HTTP requests. */
const connectionsMaxDefault = 10_000;

/**
 * How many connections the kernel queues until they are accepted, if its own limit is not lower. Further clients try
 * again only after one or more seconds, and after a restart all pages come at once.
 */
const backlog = 65_535;

/**
 * By default, a browser must not cache a response, show it in a frame or guess its media type. Its links send no
 * referrer. A page that needs more overrides the headers in its reply.
 */
const securityHeaders: Readonly<Record<string, string>> = {
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};

const NOT_MODIFIED = 304;

/** Returns undefined for other methods than GET and HEAD. A malformed path is a path without a handler. */
function parse(request: IncomingMessage): HttpRequest | undefined {
  const { method, url = '' } = request;
  if (method !== 'GET' && method !== 'HEAD') return undefined;
  const at = url.indexOf('?');
  return {
    method,
    path: at < 0 ? url : url.slice(0, at),
    query: new URLSearchParams(at < 0 ? '' : url.slice(at + 1)),
    headers: request.headers,
    socket: request.socket,
  };
}

/**
 * Returns "/console/" for "/console/page.js". Paths at the top level have no folder, so that "/" does not handle all of
 * them.
 */
const folderOf = (path: string): string => {
  const folder = path.slice(0, path.lastIndexOf('/') + 1);
  return folder === '/' ? '' : folder;
};

export function send(response: ServerResponse, request: IncomingMessage, reply: HttpReply): void {
  const body = typeof reply.body === 'string' ? Buffer.from(reply.body) : reply.body;
  // The server does not wait for the body of a request, so the connection cannot be used again.
  const hasBody =
    request.headers['content-length'] !== undefined ||
    request.headers['transfer-encoding'] !== undefined;
  response.writeHead(reply.status, {
    ...securityHeaders,
    ...reply.headers,
    ...(hasBody ? { connection: 'close' } : {}),
    'content-type': reply.contentType,
    ...(reply.status === NOT_MODIFIED ? {} : { 'content-length': body.byteLength }),
  });
  response.end(request.method === 'HEAD' ? undefined : body);
}

/**
 * Whether a request that asks for an upgrade is to be answered without one. Some clients, such as Java's, offer HTTP/2
 * with every request. And no request for a WebSocket has a body: Node would hand over a stream that is no socket.
 */
export const isOrdinary = ({ headers }: IncomingMessage): boolean =>
  headers.upgrade === 'h2c' ||
  headers['transfer-encoding'] !== undefined ||
  Number(headers['content-length'] ?? 0) !== 0;

/**
 * For runtimes that lack Node's `shouldUpgradeCallback`. The server gets a request that offers HTTP/2 again without the
 * offer. False for any other upgrade.
 */
export function declineHttp2(
  server: Server,
  request: IncomingMessage,
  socket: Socket,
  head: Buffer,
): boolean {
  const { method, url, httpVersion, headers, rawHeaders } = request;
  if (headers.upgrade !== 'h2c' || 'encrypted' in socket) return false;
  const lines = rawHeaders.flatMap((name, at) =>
    at % 2 === 1 || name.toLowerCase() === 'upgrade' ? [] : `${name}: ${rawHeaders[at + 1]}\r\n`,
  );
  const start = `${method} ${url} HTTP/${httpVersion}\r\n${lines.join('')}\r\n`;
  socket.unshift(Buffer.concat([Buffer.from(start, 'latin1'), head]));
  server.emit('connection', socket);
  return true;
}

export function refuseUpgrade(socket: Socket): void {
  socket.on('error', () => socket.destroy());
  socket.end('HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
  socket.destroySoon();
}

function listen(
  server: Server,
  { host, port, logger, isShared }: HttpServerOptions,
): Promise<Listener> {
  return new Promise((resolve, reject) => {
    const refuse = (cause: unknown): void => reject(listenError(cause, host, port, '--http-port'));
    server.once('error', refuse);
    try {
      server.listen({ host, port, backlog, exclusive: !isShared }, () => {
        server.off('error', refuse);
        server.on('error', (error) =>
          logger.error('an HTTP connection could not be accepted', { error }),
        );
        server.on('drop', (dropped) =>
          logger.warn('an HTTP connection was closed at once', {
            remoteAddress: dropped?.remoteAddress,
            reason: `${server.maxConnections} are open, which is the limit`,
          }),
        );
        const address = server.address();
        if (address === null || typeof address === 'string')
          throw new Error('the HTTP server has no address although it listens');
        resolve({
          address: { host: address.address, port: address.port },
          close: () => close(server),
        });
      });
    } catch (cause) {
      refuse(cause);
    }
  });
}

/** Requests in progress are answered, and idle connections are closed. WebSockets are closed by their acceptor. */
function close(server: Server): Promise<void> {
  if (server.listening) server.close();
  server.closeIdleConnections();
  return new Promise((resolve) => setImmediate(resolve));
}
