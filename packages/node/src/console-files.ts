/**
 * Serves the static files of the web console, the user interface for viewing and managing the cluster. The files are
 * built by scripts/build-console.mjs.
 */
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { brotliDecompress, gzip } from 'node:zlib';
import { text, type HttpHandler, type HttpReply, type HttpRequest } from './http.ts';

/** The relative path is the same from the sources and from the bundle of the command. */
const BUILT = new URL('../../console/dist/', import.meta.url);
export const CONSOLE_PATH = '/console/';

const TYPES: Readonly<Record<string, string>> = {
  css: 'text/css; charset=utf-8',
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  map: 'application/json',
  svg: 'image/svg+xml',
  wasm: 'application/wasm',
};
/** The encoding with the smallest result comes first. */
const ENCODINGS = [
  { name: 'br', suffix: '.br' },
  { name: 'gzip', suffix: '.gz' },
] as const;
const NAME = /^[\w-]+\.(css|html|js|js\.map|svg|wasm)$/;
/** Files whose name contains a hash never change. */
const IMMUTABLE = /-[A-Z0-9]{8}\.\w+$/;

/**
 * Only allows scripts and styles from this server, and HTML only from lit's templates. WebAssembly is needed to
 * decompress zstd. Connections to any WebSocket are allowed, because the other brokers of a cluster have addresses that
 * only the protocol reveals. The data browser shows the pictures of rows through blob URLs.
 */
const POLICY = [
  "default-src 'none'",
  "script-src 'self' 'wasm-unsafe-eval'",
  "style-src 'self'",
  "img-src 'self' blob:",
  "connect-src 'self' ws: wss:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  'trusted-types lit-html',
].join('; ');

interface ServedFile {
  readonly bytes: Uint8Array;
  readonly etag: string;
}

export interface ConsoleHandlers {
  /** Serves the console's HTML page. Clients such as curl get a plain-text list of the broker's HTTP paths instead. */
  readonly page: HttpHandler;
  /** Serves every path below CONSOLE_PATH. */
  readonly file: HttpHandler;
}

/** @param frontPage - the text for clients that do not accept HTML, and for brokers without a built console */
export const createConsoleHandlers = (frontPage: string, folder: URL = BUILT): ConsoleHandlers => {
  // Each file is read from the disk at its first request. So a console that nobody opens costs no time or memory.
  const files = new Map<string, ServedFile>();
  const read = async (name: string): Promise<ServedFile | undefined> => {
    const found = files.get(name) ?? (await readFrom(folder, name));
    // Missing files are not remembered: there is no limit to their number, and they may appear later.
    if (found !== undefined) files.set(name, found);
    return found;
  };
  const answer = async (name: string, { headers }: HttpRequest): Promise<HttpReply | undefined> => {
    const accepted = headers['accept-encoding']?.toString() ?? '';
    const encoding = ENCODINGS.find((each) => new RegExp(`\\b${each.name}\\b`).test(accepted));
    const file = await read(`${name}${encoding?.suffix ?? ''}`);
    if (file === undefined) return undefined;
    const contentType = TYPES[name.slice(name.lastIndexOf('.') + 1)]!;
    const common = {
      etag: file.etag,
      vary: 'accept, accept-encoding',
      'cache-control': IMMUTABLE.test(name) ? 'public, max-age=31536000, immutable' : 'no-cache',
      ...(name.endsWith('.html') && { 'content-security-policy': POLICY }),
    };
    if (headers['if-none-match'] === file.etag)
      return { status: 304, contentType, body: '', headers: common };
    return {
      status: 200,
      contentType,
      body: file.bytes,
      headers: { ...common, ...(encoding && { 'content-encoding': encoding.name }) },
    };
  };
  return {
    async page(request) {
      const takesHtml = request.headers.accept?.includes('text/html') === true;
      return (takesHtml ? await answer('index.html', request) : undefined) ?? text(200, frontPage);
    },
    async file(request) {
      const name = request.path.slice(CONSOLE_PATH.length);
      const found = NAME.test(name) ? await answer(`console/${name}`, request) : undefined;
      return found ?? text(404, 'no page has this path');
    },
  };
};

const readFrom = async (folder: URL, name: string): Promise<ServedFile | undefined> => {
  const bytes = await contentsOf(folder, name);
  if (bytes === undefined) return undefined;
  return { bytes, etag: `"${createHash('sha256').update(bytes).digest('base64url')}"` };
};

/** The package has each file once, in Brotli's encoding. The other forms are made from it. */
const contentsOf = async (folder: URL, name: string): Promise<Uint8Array | undefined> => {
  const stored = await bytesAt(new URL(name, folder));
  if (stored !== undefined || name.endsWith('.br')) return stored;
  const [source, convert] = name.endsWith('.gz')
    ? [name.slice(0, -'.gz'.length), gzip]
    : [`${name}.br`, brotliDecompress];
  const bytes = await contentsOf(folder, source);
  return bytes && promisify<Uint8Array, Uint8Array>(convert)(bytes);
};

const bytesAt = async (url: URL): Promise<Uint8Array | undefined> => {
  try {
    return await readFile(url);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
};
