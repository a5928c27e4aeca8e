import type { LogFields, Logger } from '@odradek/ports';
import { withPlainMessages } from '@odradek/ports/errors';

/** Writes warnings and errors to the console. Cloudflare's logs show an Error within an object as `{}`. */
export function consoleLogger(common: LogFields): Logger {
  const writer = (level: 'warn' | 'error') => (message: string, fields?: LogFields) => {
    const all = Object.entries({ ...common, ...fields });
    const shown = all.map(([name, value]) => [
      name,
      value instanceof Error ? withPlainMessages(value.stack ?? value.message, value) : value,
    ]);
    // oxlint-disable-next-line no-console -- the application has named no other place
    console[level]({ message, ...Object.fromEntries(shown) });
  };
  return {
    debug() {},
    info() {},
    warn: writer('warn'),
    error: writer('error'),
    child: (fields) => consoleLogger({ ...common, ...fields }),
  };
}
