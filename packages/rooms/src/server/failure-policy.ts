/**
 * What an exception in the app's code means. An outage waits, however long it lasts. An error that belongs to one write
 * ends that write, and its cause is logged.
 *
 * Mutations, schemas and migrations reject a value by throwing, so whatever is no outage ends the write at once. A rule
 * says no by its result, and may throw anything while its database is down, so it gets the benefit of the doubt.
 */
import { messageOf } from '@odradek/ports/errors';

const CAUSES_MAX = 16;

/** Of sockets and DNS, undici, MySQL, SQLite and Prisma, and the SQLSTATEs for connections, conflicts, resources, standbys and locks. */
const OUTAGE_CODE =
  /^(E(CONN|HOST|NET|AI_)\w+|ETIMEDOUT|ENOTFOUND|EPIPE|EMFILE|UND_ERR_(SOCKET|\w+_TIMEOUT)|(PROTOCOL_)?CONNECT(ION)?_\w+|ER_(CON_COUNT|LOCK|SERVER)_\w+|SQLITE_(BUSY|LOCKED)\w*|P10(0[128]|17)|P2024|(08|40|53|57|58)[0P]\d\d|25006|55P03)$/;
const OUTAGE_NAME = /Timeout|Connection|Network|ServerSelection|MaxRetries|^AbortError$/;
/** Of `fetch`, and of drivers that give no code. "The poll is closed" and "the seat is unavailable" must not match. */
const OUTAGE_MESSAGE =
  /^(fetch failed|failed to fetch|terminated)$|\bECONN[A-Z]+|\b(connection|database|db|socket|network|server|service|query)\b[\w ]{0,20} (down|closed|lost|refused|reset|terminated|unavailable|unreachable|hang up|timeout|timed out)\b|\b(timeout|unable|failed|could not|cannot)\b[\w ]{0,30} connect\b|too many (connections|clients)/i;
const OUTAGE_STATUS: readonly unknown[] = [408, 429, 500, 502, 503, 504];

const matches = (pattern: RegExp, text: unknown): boolean =>
  typeof text === 'string' && pattern.test(text);

/** Whether the error, or one of its causes, says that something cannot be reached. An app can say so with `retriable`. */
export function isOutage(error: unknown): boolean {
  const all = [error];
  for (let at = 0; at < Math.min(all.length, CAUSES_MAX); at++) {
    const { retriable, code, name, message, status, statusCode, cause, errors } = Object(all[at]);
    if (cause !== undefined) all.push(cause);
    // Its message may quote the user's value, and its cause is what the schema has thrown.
    if (name === 'SchemaMismatch') continue;
    if (typeof retriable === 'boolean') return retriable;
    if (matches(OUTAGE_CODE, code) || matches(OUTAGE_NAME, name)) return true;
    // `messageOf` leaves out the key of a failed call, which a user may have chosen.
    const text: unknown = all[at] instanceof Error ? messageOf(all[at]) : message;
    if (matches(OUTAGE_MESSAGE, text) || OUTAGE_STATUS.includes(status ?? statusCode)) return true;
    if (Array.isArray(errors)) all.push(...errors.slice(0, CAUSES_MAX));
  }
  return false;
}

/** What a server has seen of one rule. */
export interface RuleHealth {
  /** Whether a call has ever waited for something, such as a database. */
  hasWaited: boolean;
  /** Once it `hasWaited`, only calls that have waited count: a cache also answers during an outage. */
  answerCount: number;
}

const SHORT_DOUBT_MS = 20_000;
const LONG_DOUBT_MS = 600_000;
/** One answer may have been on its way when an outage began. */
const WITNESSES_MIN = 2;
/** Without SyntaxError, which is also what the error page of a proxy gives when it is read as JSON. */
const BUG_NAME = /^((Type|Range|Reference|URI|Zod|Vali)Error|SchemaMismatch)$/;
/** The SQLSTATEs for invalid data. */
const BUG_CODE = /^22[0P]\w\w$/;

/** The failures of one rule on one write. */
export class RuleFailures {
  #since: { readonly ms: number; answerCount: number; witnesses: number } | undefined;

  /** Returns true if the error belongs to the write, which is then refused. */
  add(error: unknown, { hasWaited, answerCount }: RuleHealth, nowMs: number): boolean {
    if (isOutage(error)) {
      this.#since = undefined;
      return false;
    }
    const since = (this.#since ??= { ms: nowMs, answerCount, witnesses: 0 });
    if (answerCount > since.answerCount) since.witnesses++;
    since.answerCount = answerCount;
    const { name, code, retriable } = Object(error);
    const isBug = retriable === false || matches(BUG_NAME, name) || matches(BUG_CODE, code);
    const answersOthers = since.witnesses >= WITNESSES_MIN;
    if (isBug && (answersOthers || !hasWaited)) return nowMs - since.ms >= SHORT_DOUBT_MS;
    return (isBug || answersOthers) && nowMs - since.ms >= LONG_DOUBT_MS;
  }
}

/** A call in a database has failed in a way that may pass or last: it is too slow, or the schema does not fit its code. */
export class CallInDoubt extends Error {
  readonly kind: 'slow' | 'schema';

  constructor(kind: 'slow' | 'schema', message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}

/** The failures of one call in a database. While all calls are slow, that is an outage. */
export class CallFailures {
  #since:
    | { readonly kind: string; readonly ms: number; answerCount: number; witnesses: number }
    | undefined;

  /** Returns true if the error belongs to the call, which is then refused. */
  add(error: unknown, { answerCount }: RuleHealth, nowMs: number): error is CallInDoubt {
    const kind = error instanceof CallInDoubt ? error.kind : undefined;
    if (kind !== this.#since?.kind)
      this.#since = kind && { kind, ms: nowMs, answerCount, witnesses: 0 };
    const since = this.#since;
    if (since === undefined) return false;
    if (answerCount > since.answerCount) since.witnesses++;
    since.answerCount = answerCount;
    return (
      (kind === 'schema' || since.witnesses >= WITNESSES_MIN) && nowMs - since.ms >= LONG_DOUBT_MS
    );
  }
}
