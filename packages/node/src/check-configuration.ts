import { problemOfLogger, type Logger } from '@odradek/ports';
import { checkOptions, type AnyTable } from '@odradek/ports/options';
import { refuseBareApp } from './broker-options.ts';
import { BrokerConfigError } from './running-broker.ts';

/** Options are a part of the configuration, so a wrong one is a BrokerConfigError, as a wrong key in `config` is. */
export function checkConfiguration(
  subject: string,
  options: { logger?: Logger },
  table: AnyTable,
): void {
  try {
    refuseBareApp(subject, options);
    checkOptions(subject, options, table, options?.logger);
  } catch (error) {
    throw error instanceof RangeError ? new BrokerConfigError(error.message) : error;
  }
}

/** Only a broker needs `child`. A gateway works with `console`. */
export function checkBrokerLogger(logger: Logger | undefined): void {
  const problem = problemOfLogger(logger);
  if (problem !== undefined)
    throw new BrokerConfigError(
      `startBroker: ${problem}, or a result of createNodeLogger from odradek/broker`,
    );
}
