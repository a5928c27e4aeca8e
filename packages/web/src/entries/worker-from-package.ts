/**
 * Creates Web Workers for a page that imports the `odradek` package. The package ships the workers' code as a string in
 * an ordinary module, so the application's bundler does not have to emit a separate worker file.
 */
import type { LoadPatternEngine } from '@odradek/broker';
import { zstdWasm } from '@odradek/compression/zstd-from-package';
import { loadProgram } from 'odradek:worker-program';
import { loaded } from '../bus/loaded.ts';
import { ZSTD_REQUEST } from '@odradek/compression/zstd-from-page';
import { PATTERNS_REQUEST, answerWorkers } from './patterns-in-page.ts';

let address: string | undefined;
let comparePatterns: ((port: MessagePort) => void) | undefined;

/**
 * Starts the worker from a blob. If a page has a Content-Security-Policy with `worker-src`, the policy must allow
 * `blob:`. Otherwise the page must pass the option `worker`.
 */
export const makeWorker = async (kind: 'tab' | 'broker'): Promise<() => Worker> => {
  const program = await loaded('the broker', loadProgram());
  address ??= URL.createObjectURL(new Blob([program], { type: 'text/javascript' }));
  return () => {
    const worker = new Worker(address!, { name: kind });
    worker.addEventListener('message', ({ data, ports: [port] }) => {
      if (data === ZSTD_REQUEST) void answer(port!);
      if (data === PATTERNS_REQUEST) (comparePatterns ??= answerWorkers(loadPatternEngine))(port!);
    });
    return worker;
  };
};

const answer = async (port: MessagePort): Promise<void> =>
  port.postMessage(await zstdWasm().catch(() => undefined));

const loadPatternEngine: LoadPatternEngine = async () =>
  (await import('@odradek/broker/pattern-engine')).createPatternEngine();
