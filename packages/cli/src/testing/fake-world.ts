/**
 * The command `odradek` accesses its process and the machine through the interface `World` (world.ts). This file
 * implements a fake `World` for tests. Input, output and files are in memory, and a test can send signals.
 */
import type { ClientHost } from '@odradek/client';
import { SharedInput } from '../host/shared-input.ts';
import { guarded } from '../output/terminal.ts';
import type { Child, Link, Output, World } from '../host/world.ts';

export interface FakeWorld extends World {
  readonly out: () => string;
  readonly err: () => string;
  readonly outBytes: () => Uint8Array;
  readonly signal: (exitCode: number) => void;
  readonly exits: number[];
  /** The calls of `setEcho`. */
  readonly echoes: readonly boolean[];
  /** The written files by path. */
  readonly written: ReadonlyMap<string, string>;
}

export interface FakeWorldOptions {
  readonly stdin?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** The host of all clients, or a function that creates it for a link. */
  readonly host?: ClientHost | ((link: Link) => Promise<ClientHost>);
  /** The streams that are terminals. */
  readonly terminals?: readonly ('stdin' | 'stdout' | 'stderr')[];
  /** The content of files by path. */
  readonly files?: Readonly<Record<string, string>>;
  /** Replaces the start of other processes. */
  readonly spawn?: (args: readonly string[]) => Child;
  /** The content of pages by URL. */
  readonly pages?: Readonly<Record<string, string>>;
}

export function createFakeWorld({
  stdin = [],
  environment = {},
  host,
  terminals = [],
  files = {},
  pages = {},
  spawn,
}: FakeWorldOptions = {}): FakeWorld {
  const [stdout, stderr] = [
    collecting(terminals.includes('stdout')),
    collecting(terminals.includes('stderr')),
  ];
  const listeners = new Set<(exitCode: number) => void>();
  const exits: number[] = [];
  const echoes: boolean[] = [];
  const written = new Map<string, string>();
  const input = new SharedInput(async function* () {
    for (const chunk of stdin) yield Buffer.from(chunk);
  });
  return {
    stdin: {
      isTerminal: terminals.includes('stdin'),
      [Symbol.asyncIterator]: () => input[Symbol.asyncIterator](),
      unread: (bytes) => input.unread(bytes),
    },
    setEcho: (isOn) => void echoes.push(isOn),
    stdout: guarded(stdout),
    stderr: guarded(stderr),
    environment,
    version: '1.2.3',
    onSignal(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    onOutputClosed: async () => () => {},
    onParentExit: async () => () => {},
    tuneHeapGrowth: () => () => {},
    exit: (code) => void exits.push(code),
    monotonicMs: () => 42,
    async clientHost(link) {
      if (host === undefined) throw new Error('this test has no client host');
      return typeof host === 'function' ? host(link) : host;
    },
    readFile: async (path) => written.get(path) ?? files[path],
    writeFile: async (path, text) => void written.set(path, text),
    written,
    spawnSelf: async (args) => {
      if (spawn === undefined) throw new Error('this test starts no processes');
      return spawn(args);
    },
    isRunning: () => false,
    freePorts: async () => 20_000,
    async fetchText(url) {
      const page = pages[url];
      if (page === undefined) throw new Error(`nothing at ${url}`);
      return page;
    },
    out: () => stdout.bytes().toString(),
    err: () => stderr.bytes().toString(),
    outBytes: () => stdout.bytes(),
    signal: (exitCode) => {
      for (const listener of listeners) listener(exitCode);
    },
    exits,
    echoes,
  };
}

function collecting(isTerminal: boolean): Output & { bytes(): Buffer } {
  const chunks: Buffer[] = [];
  return {
    isTerminal,
    columns: isTerminal ? 80 : undefined,
    rows: isTerminal ? 24 : undefined,
    write(chunk) {
      chunks.push(Buffer.from(chunk));
      return Promise.resolve();
    },
    bytes: () => Buffer.concat(chunks),
  };
}
