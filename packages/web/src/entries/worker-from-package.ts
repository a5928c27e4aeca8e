/**
 * Creates Web Workers for a page that imports the `odradek` package. The package ships the workers' code as strings in
 * ordinary modules, so the application's bundler does not have to emit a separate worker file.
 */
import type { LoadPatternEngine } from '@odradek/broker';
import { zstdWasm } from '@odradek/compression/zstd-from-package';
import { ZSTD_REQUEST } from '@odradek/compression/zstd-from-page';
import { piecesOfStorage, prelude, program, starts } from 'odradek:worker-program';
import { addressOfProgram, mayAddCode } from '../pieces/may-add-code.ts';
import { PIECE_REQUEST, type PieceRequest } from '../pieces/messages.ts';
import { PieceDownloads } from '../pieces/piece-downloads.ts';
import { footerOf } from '../pieces/script-footer.ts';
import type { StorageKind } from '../worker/data-place.ts';
import { PATTERNS_REQUEST, answerWorkers } from './patterns-in-page.ts';

const addresses: { tab?: string; broker?: string; cluster?: string } = {};
const downloads = /* @__PURE__ */ new PieceDownloads(program);
let isInPieces: Promise<boolean> | undefined;
let comparePatterns: ((port: MessagePort) => void) | undefined;

/**
 * Starts the worker from a blob. If a page has a Content-Security-Policy with `worker-src`, the policy must allow
 * `blob:`. Otherwise the page must pass the option `worker`. If `script-src` forbids `blob:`, the worker starts with
 * all its pieces.
 *
 * @param storage - the storage that the application has chosen
 */
export const makeWorker = async (
  kind: 'tab' | 'broker',
  storage?: StorageKind,
): Promise<() => Worker> => {
  const address = await addressOf(kind, storage);
  return () => startWorker(address, kind);
};

/** The worker of a cluster that all tabs share starts workers for the brokers itself (cluster-in-worker.ts). */
export const makeClusterWorker = async (): Promise<() => Worker> => {
  const [{ default: cluster }, ofBrokers] = await Promise.all([
    import('odradek:cluster-program'),
    addressOf('broker'),
  ]);
  const address = (addresses.cluster ??= addressOfProgram([cluster.text, footerOf(cluster.name)]));
  return () => startWorker(address, ofBrokers);
};

/** Downloads all code of a worker, without starting one. */
export const preloadWorker = (): Promise<unknown> => downloads.all();

const addressOf = async (kind: 'tab' | 'broker', storage?: StorageKind): Promise<string> => {
  const whole = (isInPieces ??= mayAddCode()).then((it) => (it ? undefined : downloads.all()));
  const first = downloads.text(0);
  // The worker decides about the storage. The guess saves a round trip, and only Chromium has `userAgentData`.
  const likely = storage ?? ('userAgentData' in navigator ? 'opfs' : 'indexeddb');
  for (const piece of piecesOfStorage[likely] ?? []) downloads.text(piece).catch(() => {});
  const [core, texts = [core]] = await Promise.all([first, whole]);
  return (addresses[kind] ??= addressOfProgram([
    prelude,
    ...texts,
    starts[kind],
    footerOf(program.name),
  ]));
};

const startWorker = (address: string, name: string): Worker => {
  const worker = new Worker(address, { name });
  worker.addEventListener('message', ({ data, ports: [port] }) => {
    if (data?.[0] === PIECE_REQUEST)
      void downloads.answer((data as PieceRequest)[1]).then((it) => port!.postMessage(it));
    if (data === ZSTD_REQUEST) void answer(port!);
    if (data === PATTERNS_REQUEST) (comparePatterns ??= answerWorkers(loadPatternEngine))(port!);
  });
  return worker;
};

const answer = async (port: MessagePort): Promise<void> =>
  port.postMessage(await zstdWasm().catch(() => undefined));

const loadPatternEngine: LoadPatternEngine = async () =>
  (await import('@odradek/broker/pattern-engine')).createPatternEngine();
