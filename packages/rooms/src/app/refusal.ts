/** Makes refusals and reads them. It knows the latest one and which were read, so that a forgotten `return` can be noticed. */

const REASON_LENGTH_MAX = 1000;

/** A refusal with a reason for the page. `refuse` creates one. */
export interface Refusal {
  readonly refused: string;
}

let latest: Refusal | undefined;
const read = /* @__PURE__ */ new WeakSet<object>();

/** Returns a refusal for a rule or a mutation to return. It does not throw. The page gets the reason. */
export const refuse = (reason: string): Refusal => (latest = { refused: reason });

export const latestRefusal = (): Refusal | undefined => latest;

export const wasRead = (refusal: Refusal): boolean => read.has(refusal);

/** Takes what the app's code has returned. Undefined if that is no refusal. */
export function reasonIn(result: unknown): string | undefined {
  const reason = (result as Partial<Refusal> | null | undefined)?.refused;
  if (typeof reason !== 'string') return undefined;
  read.add(result as Refusal);
  return reason.slice(0, REASON_LENGTH_MAX);
}
