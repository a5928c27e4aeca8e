/** A logger that keeps all logged lines in memory, so that a test can check them. */
import type { LogFields, Logger } from '@odradek/ports';

export interface RecordedLine {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields: LogFields;
}

export interface LogRecorder extends Logger {
  readonly lines: readonly RecordedLine[];
  /** All warnings and errors as one text, with the messages of their `error` fields. */
  readonly problems: string;
}

export const logRecorder = (): LogRecorder => {
  const lines: RecordedLine[] = [];
  const logger = (inherited: LogFields): Logger => {
    const log =
      (level: RecordedLine['level']) =>
      (message: string, fields: LogFields = {}) =>
        void lines.push({ level, message, fields: { ...inherited, ...fields } });
    return {
      debug: log('debug'),
      info: log('info'),
      warn: log('warn'),
      error: log('error'),
      child: (fields) => logger({ ...inherited, ...fields }),
    };
  };
  return {
    ...logger({}),
    lines,
    get problems() {
      return lines
        .filter(({ level }) => level === 'warn' || level === 'error')
        .map(
          ({ message, fields }) =>
            `${message} ${fields['error'] instanceof Error ? fields['error'].message : ''}`,
        )
        .join('\n');
    },
  };
};
