/**
 * Starts a complete broker in the process of the test, with the same code as `odradek up`. The broker listens on free
 * ports, and stores its data in a folder of its own or in memory.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startBroker, type RunningBroker, type StartBrokerOptions } from '@odradek/node';
import type { Logger } from '@odradek/ports';
import { quietLogger } from './broker-logs.ts';
import type { FailingFs } from './failing-fs.ts';

export interface InProcessBroker extends RunningBroker {
  /** "127.0.0.1:49152" */
  readonly bootstrap: string;
  readonly dataDirectory: string;
  /** Stops the broker and removes its folder. */
  dispose(): Promise<void>;
}

export interface InProcessOptions {
  readonly config?: Readonly<Record<string, string>>;
  /** Stores the data in memory instead of the folder. */
  readonly memory?: boolean;
  readonly dataDirectory?: string;
  readonly logger?: Logger;
  readonly app?: StartBrokerOptions['app'];
  /**
   * Opens the storage that the broker uses in place of the folder. For example, this can be a storage that fails when
   * the test requests it.
   */
  readonly openVolume?: FailingFs['openVolume'];
}

export const startInProcess = async (options: InProcessOptions = {}): Promise<InProcessBroker> => {
  const dataDirectory = options.dataDirectory ?? (await mkdtemp(join(tmpdir(), 'odradek-test-')));
  const config = {
    listeners: 'PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:0',
    'log.dirs': dataDirectory,
    'group.initial.rebalance.delay.ms': '0',
    ...options.config,
  };
  const running = await startBroker({
    entries: Object.entries(config).map(([key, value]) => ({ key, value, origin: 'test' })),
    memory: options.memory ?? false,
    logger: options.logger ?? quietLogger('the broker in this process'),
    ...(options.app && { app: options.app }),
    ...(options.openVolume === undefined ? {} : { openVolume: options.openVolume }),
  });
  const kafka = running.addresses.kafka!;
  return {
    ...running,
    bootstrap: `${kafka.host}:${kafka.port}`,
    dataDirectory,
    async dispose() {
      await running.stop();
      await rm(dataDirectory, { recursive: true, force: true });
    },
  };
};
