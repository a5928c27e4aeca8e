/** Logs what operators do in the data browser, without any value. The lines are warnings, which every default logger prints. */
import type { Clock, Inspection, LogFields, Logger } from '@odradek/ports';
import { KEY_BYTES_MAX } from '../../../records/keys.ts';
import type { DataRequest } from './requests.ts';

/** A live grid repeats its request after each change of the room. */
const REPEAT_MS = 60_000;
const REMEMBERED_MAX = 1000;

export class AuditLog {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #loggedMs = new Map<string, number>();

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Called before the work begins, so that a crash cannot leave an edit without its line. */
  admitted({ principal, address }: Inspection, request: DataRequest): void {
    const who = { principal, address };
    if (request.call === 'edit') {
      const { room, table, id, value, expectedOffset } = request;
      const action = value === null ? 'delete' : expectedOffset === null ? 'add' : 'change';
      this.#logger.warn('an operator submits an edit', {
        ...who,
        action,
        room,
        table,
        ...(id && 'key' in id ? { key: id.key.slice(0, KEY_BYTES_MAX) } : id),
        expectedOffset,
      });
    } else if (request.call === 'user')
      this.#unlessRepeated('an operator looks up a user', { ...who, user: request.id });
    else if ('user' in request && request.user !== undefined)
      this.#unlessRepeated('an operator views a room as a user', {
        ...who,
        user: request.user.id,
        room: request.room,
      });
  }

  refused({ principal, address }: Inspection, operation: string, topic: string): void {
    this.#unlessRepeated('an operator lacks a right', { principal, address, operation, topic });
  }

  #unlessRepeated(message: string, fields: LogFields): void {
    const line = JSON.stringify([message, fields]);
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#loggedMs.get(line) ?? -Infinity) < REPEAT_MS) return;
    if (this.#loggedMs.size >= REMEMBERED_MAX) this.#loggedMs.clear();
    this.#loggedMs.set(line, nowMs);
    this.#logger.warn(message, fields);
  }
}
