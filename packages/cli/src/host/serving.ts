/**
 * Two helpers for the commands that run a server (`odradek up`, `odradek gateway` and `odradek amqp`). One creates the
 * logger, and the other keeps the server running until the process receives a signal.
 */
import { createNodeLogger } from '@odradek/node';
import type { RunningBroker } from '@odradek/node';
import type { Logger } from '@odradek/ports';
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
