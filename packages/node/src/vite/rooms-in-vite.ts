/**
 * Runs a broker for as long as a server of Vite. At a restart, Vite configures the new server before it closes the old
 * one, so the new server has to stop the old broker.
 */
import { pickOptions } from '@odradek/ports/options';
import { BROKER_OPTIONS } from '../broker-options.ts';
import type { BrokerOptions, EmbeddedBroker } from '../entries/broker.ts';
import type { AttachableServer } from '../rooms/api.ts';

/** The options of the plugin. Those of `startBroker` apply only with `app`. */
export interface VitePluginOptions extends Omit<BrokerOptions, 'dataDir'> {
  /**
   * The folder for the data, from the working directory.
   *
   * @defaultValue '.odradek'
   */
  readonly dataDir?: string | undefined;
  /**
   * The path at which pages connect.
   *
   * @defaultValue '/bus'
   */
  readonly path?: string;
  /**
   * Whether `vite dev` serves the console on this machine, and prints its address. `vite preview` never does.
   *
   * @defaultValue true
   */
  readonly devConsole?: boolean;
  /** Gets the broker after each start. When Vite restarts, a new broker replaces it. */
  readonly onStart?: (broker: EmbeddedBroker) => unknown;
}

type SocketOptions = boolean | { readonly server?: AttachableServer } | undefined;

export interface ViteServer {
  /** Null in middleware mode. */
  readonly httpServer: AttachableServer | null;
  readonly config: {
    readonly plugins: readonly { readonly name: string }[];
    readonly server: { readonly ws?: SocketOptions; readonly hmr?: SocketOptions };
    readonly mode: string;
    readonly isProduction: boolean;
    readonly logger: Record<'info' | 'warn' | 'error', (message: string) => void>;
  };
  printUrls(): void;
  close(): Promise<void>;
}

/** The brokers by their folders. They are global, because a restart can load this module again. */
const BROKERS = Symbol.for('odradek.vite.brokers');

export async function serveRooms(
  vite: ViteServer,
  { path, onStart, ...options }: VitePluginOptions & { readonly dataDir: string },
): Promise<void> {
  const { logger, server: settings } = vite.config;
  const server = vite.httpServer ?? serverIn(settings.ws) ?? serverIn(settings.hmr);
  if (server === undefined)
    return logger.warn(
      'odradek: the rooms do not run, because Vite is only a middleware here: pass your HTTP server as server.ws.server (before Vite 8: server.hmr.server)',
    );
  const { startBroker } = await import('../entries/broker.ts');
  const global = globalThis as { [BROKERS]?: Map<string, EmbeddedBroker> };
  const brokers = (global[BROKERS] ??= new Map<string, EmbeddedBroker>());
  const isRestart = brokers.has(options.dataDir);
  // Its own server has reported a failure.
  await brokers
    .get(options.dataDir)
    ?.stop()
    .catch(() => {});
  const broker = await startBroker(pickOptions(options, BROKER_OPTIONS));
  brokers.set(options.dataDir, broker);
  broker.stopped.catch((error: unknown) =>
    logger.error(`odradek: the broker has stopped: ${String(error)}`),
  );
  try {
    broker.attach(server, path === undefined ? {} : { path });
    await onStart?.(broker);
  } catch (error) {
    await broker.stop();
    throw error;
  }
  if (broker.devConsoleUrl !== undefined) announce(vite, broker.devConsoleUrl, isRestart);
  const close = vite.close.bind(vite);
  vite.close = () => broker.stop().then(close, close);
}

/** Vite clears the screen before it prints its own addresses. It prints none as a middleware, or after a restart. */
function announce(vite: ViteServer, url: string, isRestart: boolean): void {
  const print = (): void => vite.config.logger.info(`  ➜  Odradek's console: ${url}`);
  const printUrls = vite.printUrls.bind(vite);
  vite.printUrls = () => {
    printUrls();
    print();
  };
  if (vite.httpServer === null || isRestart) print();
}

const serverIn = (options: SocketOptions): AttachableServer | undefined =>
  typeof options === 'object' ? options.server : undefined;
