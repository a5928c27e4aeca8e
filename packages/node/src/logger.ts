/** Creates the logger of a broker in Node. The logger writes either JSON for programs or text for a terminal. */
import { pino } from 'pino';
import type { LogFields, Logger } from '@odradek/ports';
import { withPlainMessages } from '@odradek/ports/errors';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { formatForPeople } from './log-format.ts';

export const logLevels = ['debug', 'info', 'warn', 'error', 'silent'] as const;
export type LogLevel = (typeof logLevels)[number];

export interface NodeLoggerOptions {
  /**
   * The least important level that is written.
   *
   * @defaultValue 'info'
   */
  readonly level?: LogLevel;
  /**
   * `json` writes one object per line, for programs. `text` is for a terminal.
   *
   * @defaultValue 'text' on a terminal, otherwise 'json'
   */
  readonly format?: 'json' | 'text';
  /**
   * Whether text has colours.
   *
   * @defaultValue true on a terminal, unless the environment variable NO_COLOR is set
   */
  readonly colors?: boolean;
  /** Receives whole lines. The default is standard error. */
  readonly write?: (text: string) => void;
}

const LOGGER_OPTIONS: OptionTable<NodeLoggerOptions> = {
  level: 'string',
  format: 'choice',
  colors: 'truthy',
  write: 'function',
};

/**
 * Returns a logger for the option `logger` of brokers. It writes to standard error before the call returns, so that the
 * last line before a crash is not lost. This costs little, because brokers do not log single requests.
 *
 * The logger is built on the logging library pino. It does not use pino's transports, because they write
 * asynchronously, from a worker thread that takes 20 ms to start.
 */
export function createNodeLogger(options: NodeLoggerOptions = {}): Logger {
  checkOptions('createNodeLogger', options, LOGGER_OPTIONS);
  const isTerminal = process.stderr.isTTY === true;
  const format = options.format ?? (isTerminal ? 'text' : 'json');
  const colors = options.colors ?? (isTerminal && !process.env['NO_COLOR']);
  const write = options.write ?? ((text: string): void => void process.stderr.write(text));
  const configuration = {
    level: options.level ?? 'info',
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
    serializers: { error: describeError },
  };
  if (format === 'text')
    return adapt(pino(configuration, { write: (line) => write(formatForPeople(line, colors)) }));
  return adapt(
    pino(
      configuration,
      // In a worker, PM2 collects only what goes through `process.stderr`.
      options.write === undefined && process.env['pm_id'] === undefined
        ? pino.destination({ dest: standardError, sync: true })
        : { write },
    ),
  );
}

const standardError = 2;

interface PinoLike {
  readonly debug: PinoWrite;
  readonly info: PinoWrite;
  readonly warn: PinoWrite;
  readonly error: PinoWrite;
  child(fields: object): PinoLike;
}

type PinoWrite = (fields: object, message: string) => void;

const noFields: LogFields = {};

function adapt(to: PinoLike): Logger {
  return {
    debug: (message, fields = noFields) => to.debug(fields, message),
    info: (message, fields = noFields) => to.info(fields, message),
    warn: (message, fields = noFields) => to.warn(fields, message),
    error: (message, fields = noFields) => to.error(fields, message),
    child: (fields) => adapt(to.child(fields)),
  };
}

const CAUSES_MAX = 16;

/** The messages of an error and of its causes. Many errors quote their cause, which is then left out. */
function messagesOf(error: Error): string {
  let text = error.message;
  let { cause } = error;
  for (let depth = 0; depth < CAUSES_MAX; depth++) {
    const { message, cause: next } = Object(cause) as Partial<Error>;
    if (typeof message !== 'string') break;
    if (!text.includes(message)) text += `: ${message}`;
    cause = next;
  }
  return text;
}

/** Includes the whole chain of causes in the stack. Values that are not an Error are logged unchanged. */
function describeError(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  const described = pino.stdSerializers.err(error);
  // Pino returns an error as it is if its message is not a string.
  if (typeof error.message !== 'string') return described;
  described.message = withPlainMessages(messagesOf(error), error);
  described.stack = withPlainMessages(described.stack, error);
  return described;
}
