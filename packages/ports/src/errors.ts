/** Functions for errors that all packages use. JavaScript can throw any value, so most of them take `unknown`. */

/**
 * An error can tell the app's own code more than others may learn, such as the key of a row. Under this symbol it has
 * its message without those details.
 */
export const PLAIN_MESSAGE: unique symbol = /*@__PURE__*/ Symbol.for('odradek.plainMessage');

/** The message that may be logged, stored, or sent to a client. */
export const messageOf = (error: unknown): string =>
  error instanceof Error
    ? ((error as { [PLAIN_MESSAGE]?: string })[PLAIN_MESSAGE] ?? error.message)
    : String(error);

const CAUSES_MAX = 16;

/** Takes a text that quotes the error or its causes, such as a stack trace, and puts in the results of `messageOf`. */
export function withPlainMessages(text: string, error: unknown): string {
  let plain = text;
  let link = error;
  for (let depth = 0; depth < CAUSES_MAX && link instanceof Error; depth++) {
    if (PLAIN_MESSAGE in link) plain = plain.split(link.message).join(messageOf(link));
    link = link.cause;
  }
  return plain;
}

export const asError = (error: unknown): Error =>
  error instanceof Error ? error : new Error(String(error));

/** How an address appears in an error or a log, because its query may have a token or a ticket. */
export const withoutQuery = (address: unknown): string => String(address).split('?')[0]!;

/** For an error of the runtime's `fetch` or `WebSocket`, which may quote the address. Any other error stays the same object. */
export function withoutQuotedQuery(error: unknown): unknown {
  const message = messageOf(error);
  const plain = message.replace(/\?\S+/g, '');
  return plain === message ? error : new Error(plain);
}

const appErrors = /*@__PURE__*/ new WeakSet<object>();

/** Throws again what a callback of the app has thrown, and notes that the app must get this very object back. */
export function rethrowAppError(error: unknown): never {
  if (error instanceof Error) appErrors.add(error);
  throw error;
}

export const isAppError = (error: Error): boolean => appErrors.has(error);

/**
 * Says by how much something is too large: "the record has 300 bytes, which is 44 more than limits.recordBytes (256)".
 *
 * @param limitName - the option or configuration key that sets the limit, or a description if the limit is fixed
 */
export const describeExcess = (
  subject: string,
  size: number,
  limitName: string,
  limit: number,
  unit = 'bytes',
): string =>
  `${subject} has ${size} ${unit}, which is ${size - limit} more than ${limitName} (${limit})`;
