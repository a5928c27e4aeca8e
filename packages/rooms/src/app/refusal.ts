/** Makes refusals and reads them. It remembers the last one until it is read, so that a forgotten `return` can be noticed. */

const REASON_LENGTH_MAX = 1000;

/** A refusal with a reason for the page. `refuse` creates one. */
export interface Refusal {
  readonly refused: string;
}

let unread: Refusal | undefined;

/** Returns a refusal for a rule or a mutation to return. It does not throw. The page gets the reason. */
export const refuse = (reason: string): Refusal => (unread = { refused: reason });

export const unreadRefusal = (): Refusal | undefined => unread;

/** Takes what the app's code has returned. Undefined if that is no refusal. */
export function reasonIn(result: unknown): string | undefined {
  if (result === unread) unread = undefined;
  const reason = (result as Partial<Refusal> | null | undefined)?.refused;
  return typeof reason === 'string' ? reason.slice(0, REASON_LENGTH_MAX) : undefined;
}
