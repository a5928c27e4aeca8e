/** Runs a worker in the real workerd, on loopback, with its Durable Objects in a temporary folder. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readdirSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { WebSocket } from 'ws';
import { freePort } from '../support/free-port.ts';
import { residentBytesOf } from '../support/resident-memory.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { bundleWorker } from './bundle-worker.ts';

export interface WorkerdOptions {
  /** The worker's module. Its imports of `odradek` get the sources. */
  readonly entry: string | URL;
  /** Leaves these imports to the package that is installed for `entry`. */
  readonly usesPackage?: boolean;
  /** The classes of the Durable Objects by the names of their bindings: `{ TENANTS: 'Tenant' }`. */
  readonly objects: Readonly<Record<string, string>>;
  /** Further members of `env`, as JSON. */
  readonly variables?: Readonly<Record<string, unknown>>;
  /** A folder whose files `env.ASSETS.fetch` serves. */
  readonly assets?: string;
  readonly compatibilityDate?: string;
  readonly compatibilityFlags?: readonly string[];
}

export interface Workerd extends AsyncDisposable {
  /** `http://127.0.0.1:PORT`, also after a restart. */
  readonly url: string;
  readonly port: number;
  /** All that the processes have printed, with the worker's `console`. */
  readonly output: string;
  fetch(path: string, init?: RequestInit): Promise<Response>;
  /** Ends the process with SIGKILL. */
  kill(): Promise<void>;
  /** Kills the process if it runs, and starts another one on the same data. */
  restart(): Promise<void>;
  /** The isolate's heap with its array buffers. It includes garbage, unless `collects` is set. */
  heapBytes(options?: { readonly collects?: boolean }): Promise<number>;
  /** The processor time of the current process, with all its threads. */
  cpuMs(): number;
  residentBytes(): number;
}

const { default: BINARY } = createRequire(import.meta.url)('workerd') as { default: string };
const COMPATIBILITY_DATE = '2026-05-01';
const WORKER = 'main';

export const startWorkerd = async (options: WorkerdOptions): Promise<Workerd> => {
  const program = await bundleWorker(options.entry, options.usesPackage);
  const [folder, port, inspectorPort] = [
    await temporaryFolder(),
    await freePort(),
    await freePort(),
  ];
  await mkdir(join(folder.path, 'objects'));
  await writeFile(join(folder.path, 'worker.js'), program);
  await writeFile(join(folder.path, 'assets.js'), ASSETS_WORKER);
  await writeFile(join(folder.path, 'config.capnp'), configOf(options, port));
  let output = '';
  let child: ChildProcess;
  let inspector: Promise<Inspector> | undefined;
  const start = async (): Promise<void> => {
    const flags = ['--verbose', '--control-fd=3', `--inspector-addr=127.0.0.1:${inspectorPort}`];
    child = spawn(BINARY, ['serve', 'config.capnp', ...flags], {
      cwd: folder.path,
      env: { ...process.env, PWD: folder.path },
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    });
    for (const stream of [child.stdout!, child.stderr!])
      stream.setEncoding('utf8').on('data', (text: string) => (output += text));
    await new Promise<void>((resolve, reject) => {
      child.stdio[3]!.on('data', (event) => String(event).includes('"listen"') && resolve());
      child.on('error', reject);
      child.on('close', () => reject(new Error(`workerd has ended:\n${output}`)));
    });
  };
  const kill = async (): Promise<void> => {
    inspector = undefined;
    if (child.kill('SIGKILL')) await once(child, 'close');
  };
  await start().catch(async (error: unknown) => {
    await folder[Symbol.asyncDispose]();
    throw error;
  });
  const url = `http://127.0.0.1:${port}`;
  return {
    url,
    port,
    get output() {
      return output;
    },
    fetch: (path, init) => fetch(url + path, init),
    kill,
    restart: () => kill().then(start),
    async heapBytes({ collects = false } = {}) {
      const call = await (inspector ??= inspect(inspectorPort));

      if (collects) await call('HeapProfiler.collectGarbage');
      const { usedSize, backingStorageSize } = await call('Runtime.getHeapUsage');
      return usedSize! + backingStorageSize!;
    },
    cpuMs: () => cpuMsOf(child.pid!),
    residentBytes: () => residentBytesOf(child.pid!),
    async [Symbol.asyncDispose]() {
      await kill();
      await folder[Symbol.asyncDispose]();
    },
  };
};

/** workerd serves files without a content type, and has no index pages. */
const ASSETS_WORKER = `
const TYPES = { html: 'text/html; charset=utf-8', js: 'text/javascript', css: 'text/css' };
export default {
  async fetch(request, { FILES }) {
    const path = new URL(request.url).pathname.replace(/\\/$/, '/index.html');
    const { body, status } = await FILES.fetch('http://files' + path);
    return new Response(body, { status, headers: { 'content-type': TYPES[path.split('.').pop()] ?? 'text/plain' } });
  },
};`;

const configOf = (options: WorkerdOptions, port: number): string => {
  const { objects, variables = {}, assets, compatibilityDate = COMPATIBILITY_DATE } = options;
  const quoted = JSON.stringify;
  const bindings = [
    ...Object.entries(objects).map(
      ([name, className]) => `(name = "${name}", durableObjectNamespace = "${className}")`,
    ),
    ...Object.entries(variables).map(
      ([name, value]) => `(name = "${name}", json = ${quoted(quoted(value))})`,
    ),
    ...(assets === undefined ? [] : ['(name = "ASSETS", service = "assets")']),
  ];
  const namespaces = Object.values(objects).map(
    (name) => `(className = "${name}", uniqueKey = "${name}", enableSql = true)`,
  );
  const services = [
    `(name = "${WORKER}", worker = (
      modules = [(name = "worker.js", esModule = embed "worker.js")],
      compatibilityDate = "${compatibilityDate}",
      compatibilityFlags = ${quoted(options.compatibilityFlags ?? [])},
      bindings = [${bindings.join()}],
      durableObjectNamespaces = [${namespaces.join()}],
      durableObjectStorage = (localDisk = "objects")))`,
    '(name = "objects", disk = (path = "objects", writable = true))',
    '(name = "internet", network = (allow = ["127.0.0.1/32"]))',
  ];
  if (assets !== undefined)
    services.push(
      `(name = "files", disk = (path = ${quoted(assets)}))`,
      `(name = "assets", worker = (
        modules = [(name = "assets.js", esModule = embed "assets.js")],
        compatibilityDate = "${compatibilityDate}",
        bindings = [(name = "FILES", service = "files")]))`,
    );
  return `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [${services.join(',\n')}],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "${WORKER}")]);`;
};

type Inspector = (method: string) => Promise<Readonly<Record<string, number>>>;

const inspect = async (port: number): Promise<Inspector> => {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/${WORKER}`);
  await once(socket, 'open');
  const waiting = new Map<number, { resolve(result: never): void; reject(error: Error): void }>();
  let lastId = 0;
  socket.on('message', (text) => {
    const { id, result, error } = JSON.parse(String(text));
    if (error === undefined) waiting.get(id)?.resolve(result as never);
    else waiting.get(id)?.reject(new Error(error.message));
    waiting.delete(id);
  });
  socket.on('error', () => {});
  socket.on('close', () => waiting.forEach((it) => it.reject(new Error('workerd has ended'))));
  return (method) =>
    new Promise((resolve, reject) => {
      waiting.set(++lastId, { resolve, reject });
      socket.send(JSON.stringify({ id: lastId, method }), (error) => error && reject(error));
    });
};

/** `schedstat` has nanoseconds, and `stat` only hundredths of a second. */
const cpuMsOf = (pid: number): number =>
  readdirSync(`/proc/${pid}/task`)
    .map((task) => Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8')))
    .reduce((sum, ns) => sum + ns / 1e6, 0);
