/**
 * Helpers for the commands that run a server (`odradek up`, `odradek gateway` and `odradek amqp`). They create the
 * logger, load an app, and keep the server running until the process receives a signal.
 */
import { createNodeLogger } from '@odradek/node';
import type { RunningBroker } from '@odradek/node';
import type { Logger } from '@odradek/ports';
import type { App } from '@odradek/rooms/app';
import { LOG_LEVELS } from '../commands/up/options.ts';
import type { UpOptions } from '../commands/up/options.ts';
import { EXIT_OK, UsageError } from './world.ts';
import type { World } from './world.ts';

export type LogOptions = Pick<UpOptions, 'logLevel' | 'quiet'>;

export function createLogger({ logLevel, quiet }: LogOptions, { environment }: World): Logger {
  const named = environment['ODRADEK_LOG_LEVEL'];
  const fromEnvironment = LOG_LEVELS.find((level) => level === named);
  if (named !== undefined && fromEnvironment === undefined)
    throw new UsageError(
      `ODRADEK_LOG_LEVEL=${named} is invalid. Use one of: ${LOG_LEVELS.join(', ')}`,
    );
  return createNodeLogger({ level: logLevel ?? fromEnvironment ?? (quiet ? 'warn' : 'info') });
}

export const loadApp = async ({ app }: Pick<UpOptions, 'app'>): Promise<App | undefined> =>
  app === undefined ? undefined : (await import('./app-file.ts')).importApp(app);

/** The first signal stops the broker cleanly. The second one ends the process at once. */
export async function untilStopped(
  broker: Pick<RunningBroker, 'stop' | 'stopped'>,
  world: World,
): Promise<number> {
  let signals = 0;
  const removeListener = world.onSignal((exitCode) => {
    signals += 1;
    if (signals > 1) world.exit(exitCode);
    else broker.stop().catch(() => {});
  });
  try {
    await broker.stopped;
    return EXIT_OK;
  } finally {
    removeListener();
  }
}
