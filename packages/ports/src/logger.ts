export type LogFields = Readonly<Record<string, unknown>>;

/**
 * Receives events that an operator may need to know about. Values that change from event to event belong in `fields`,
 * not in `message`. An exception is passed as the field `error`.
 */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** Returns a logger that adds `fields` to each of its events. */
  child(fields: LogFields): Logger;
}

/** Says why a broker cannot use the logger that an app has passed, if it cannot. */
export function problemOfLogger(logger: Logger | null | undefined): string | undefined {
  if (logger === undefined || logger === null || typeof logger.child === 'function')
    return undefined;
  return '`logger` needs the method `child`, which `console` lacks: pass { ...console, child() { return this; } }';
}

/** Discards all events. For tests and for hosts without a console. */
export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  child: () => silentLogger,
};
