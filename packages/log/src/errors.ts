/**
 * The error classes of this package. The errors for a damaged file and for a wrong topic id tell the operator how to
 * fix the problem.
 */

export interface LogEnd {
  /** -1 if the log has no records. */
  readonly epoch: number;
  readonly offset: number;
}

/**
 * The log is damaged: flushed bytes are not the bytes that were written. Nothing was cut off, and the files are
 * unchanged.
 */
export class LogCorruptError extends Error {
  override readonly name = 'LogCorruptError';
  readonly file: string;
  readonly position: number;
  /** Where the damaged log ends and in which epoch, if this can be determined. */
  readonly end: LogEnd | undefined;
  constructor(
    file: string,
    position: number,
    what: string,
    options: { cause?: unknown; end?: LogEnd | undefined } = {},
  ) {
    super(
      `${file} is damaged at byte ${position}: ${what}. Nothing was cut. Let the replica be rebuilt from its peers, or restore the file; kafka-dump-log shows what is readable`,
      options.cause === undefined ? undefined : { cause: options.cause },
    );
    this.file = file;
    this.position = position;
    this.end = options.end;
  }
}

/** The folder belongs to another topic with the same name. */
export class InconsistentTopicIdError extends Error {
  override readonly name = 'InconsistentTopicIdError';
  constructor(folder: string, found: string, expected: string) {
    super(
      `${folder} holds the topic with id ${found}, not ${expected}: a topic with the same name was deleted and created again. Move the folder away or delete it`,
    );
  }
}

/** The log was used after `close` or `delete`, or during another exclusive operation. */
export class LogClosedError extends Error {
  override readonly name = 'LogClosedError';
  constructor(folder: string, what = 'is closed') {
    super(`the log ${folder} ${what}`);
  }
}

/** A rule that protects the records was broken. That is a bug in this package or in its caller. */
export class BrokenInvariantError extends Error {
  override readonly name = 'BrokenInvariantError';
  constructor(rule: string) {
    super(`invariant broken: ${rule}. This is a bug in Odradek: report it, and restart the broker`);
  }
}

export { asError } from '@odradek/ports/errors';
