/**
 * Collects the last log lines of each broker, so that failure-report.ts can print them when a test fails. Browser tests
 * (of the web console and the demo) also use this module to add their pages' errors and content to the report.
 */
import type { LogFields, Logger } from '@odradek/ports';

const SOURCES_MAX = 5;
const LINES_MAX = 20;

type Lines = () => readonly string[] | Promise<readonly string[]>;

interface KeptLog {
  readonly source: string;
  readonly lines: Lines;
}

const logs: KeptLog[] = [];

/** The report shows the lines below the text `source`, for example "the broker of process 7 logged last". */
export const keepLog = (source: string, lines: Lines): void => {
  logs.push({ source, lines });
  if (logs.length > SOURCES_MAX) logs.shift();
};

export const forgetLogs = (): void => {
  logs.length = 0;
};

export const lastLogLines = async (): Promise<string> => {
  const parts = logs.map(async ({ source, lines }) =>
    [`${source}:`, ...(await lines()).slice(-LINES_MAX)].join('\n  '),
  );
  return (await Promise.all(parts)).join('\n');
};

/** A logger for a broker in the process of the test. It keeps the last lines and prints nothing. */
export const quietLogger = (broker: string): Logger => {
  const lines: { level: string; message: string; fields: LogFields }[] = [];
  const logger = (inherited: LogFields): Logger => {
    const log =
      (level: string) =>
      (message: string, fields: LogFields = {}): void => {
        lines.push({ level, message, fields: { ...inherited, ...fields } });
        if (lines.length > LINES_MAX) lines.shift();
      };
    return {
      debug: () => {},
      info: log('info'),
      warn: log('warn'),
      error: log('error'),
      child: (fields) => logger({ ...inherited, ...fields }),
    };
  };
  keepLog(`${broker} logged last`, () => lines.map(asText));
  return logger({});
};

const asText = (line: { level: string; message: string; fields: LogFields }): string =>
  `${line.level} ${line.message} ${JSON.stringify(line.fields, withErrors)}`;

const withErrors = (_: string, value: unknown): unknown => {
  if (typeof value === 'bigint') return String(value);
  return value instanceof Error ? value.message : value;
};
