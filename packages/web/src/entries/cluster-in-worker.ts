/**
 * Replaces start-cluster.ts in the package's program for a cluster that all tabs share (cluster-tab.worker.ts). That
 * worker starts the workers of the brokers. Only the page can load code for them, so their requests are passed on to it.
 */
import { ZSTD_REQUEST } from '@odradek/compression/zstd-from-page';
import { startCluster as startClusterWith } from '../cluster/start-cluster.ts';
import type { StartClusterOptions, StartedCluster } from '../cluster/start-cluster.ts';
import { PIECE_REQUEST } from '../pieces/messages.ts';
import { PATTERNS_REQUEST } from './patterns-in-page.ts';

function brokerWorker(): Worker {
  // The page gives this worker the address of the brokers' program as its name.
  const worker = new Worker(globalThis.name, { name: 'broker' });
  worker.addEventListener('message', ({ data, ports }) => {
    if (data?.[0] === PIECE_REQUEST || data === ZSTD_REQUEST || data === PATTERNS_REQUEST)
      globalThis.postMessage(data, { transfer: [...ports] });
  });
  return worker;
}

export const startCluster = (options: StartClusterOptions): Promise<StartedCluster> =>
  startClusterWith({ ...options, worker: brokerWorker });
