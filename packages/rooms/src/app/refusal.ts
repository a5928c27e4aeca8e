/** Makes refusals and reads them. Both are noted, so that a call is refused even if its `return` was forgotten. */
import { noteMade, noteReturned } from '../refusals/ledger.ts';

const REASON_LENGTH_MAX = 1000;

/** A refusal with a reason for the page. `refuse` creates one. */
export interface Refusal {
  readonly refused: string;
}

/**
 * Returns a refusal for a rule or a mutation to return. It does not throw. The page gets the reason. A rule or a mutation
 * that has called it is refused even without `return`, so call it only when you have decided.
 */
export function refuse(reason: string): Refusal {
  // A program without types may pass no reason, or an error whose message is not meant for the page.
  const refusal = { refused: typeof reason === 'string' ? reason : 'this is not allowed' };
  noteMade(refusal);
  return refusal;
}

/** Takes what the app's code has returned. Undefined if that is no refusal. */
export function reasonIn(result: unknown): string | undefined {
  const reason = (result as Partial<Refusal> | null | undefined)?.refused;
  if (typeof reason !== 'string') return undefined;
  noteReturned(result as Refusal);
  return reason.slice(0, REASON_LENGTH_MAX);
}
