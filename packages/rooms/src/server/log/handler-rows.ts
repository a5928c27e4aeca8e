/** Where the state topic has the progress and the failures of handlers. No page can name these rooms. */
import { utf8Decode } from '@odradek/protocol/core';

/** Its keys are `HANDLER/TOPIC/PARTITION`. */
export const PROGRESS_ROOM = '\u0000handlers';
/** The handler's name follows. The keys are the ids of writes. */
export const FAILURES_ROOM = '\u0000failed/';
/** The same for the writes that wait for a file. */
export const DEFERRED_ROOM = '\u0000deferred/';
export const ERASED_ERROR = 'the text of this error was erased';

/** Earlier versions have stored none of the optional fields. Their ids begin with `TOPIC/`. */
export interface StoredFailure {
  readonly id: string;
  readonly room: string;
  readonly offset: number;
  readonly error: string;
  readonly failedMs: number;
  readonly topic?: string;
  /** Of a row. */
  readonly key?: string | null;
  /** Those whose text the error may quote. */
  readonly authors?: readonly (string | null)[];
}

export const topicOfFailure = ({ topic, id }: Pick<StoredFailure, 'topic' | 'id'>): string =>
  topic ?? id.split('/')[0]!;

export const parseFailure = (value: Uint8Array): StoredFailure =>
  JSON.parse(utf8Decode(value)) as StoredFailure;
