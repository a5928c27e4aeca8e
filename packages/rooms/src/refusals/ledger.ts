/**
 * Notes the refusals that the app's code makes, and which of them it has returned. A refusal goes to the first of these
 * that takes it:
 *
 * 1. the function that is being called synchronously, between `beginCollecting` and `endCollecting`
 * 2. a claimant, which knows the asynchronous call that is running
 * 3. the list of *stray* refusals, whose maker is unknown: an asynchronous call, or code outside of any call
 */

/** A result of `refuse`. */
interface Refusal {
  readonly refused: string;
}

/** How many refusals are kept for one call, and how many strays. */
export const REFUSALS_MAX = 256;

/** Returns true if it has given the refusal to a call. */
export type Claimant = (refusal: Refusal) => boolean;

/** The refusals of a synchronous call. Null while it has made none, and undefined outside of such a call. */
type Collected = Refusal[] | null | undefined;

/** Other versions of this package may share it, so a change of its shape needs a new `KEY`. */
interface Ledger {
  collected: Collected;
  claimants: Set<Claimant>;
  /** A ring of the latest ones. */
  readonly strays: Refusal[];
  strayCount: number;
  readonly returned: WeakSet<Refusal>;
  /** Says whether the running code is known to belong to no call. Its refusal is no stray then. */
  isOtherCode?: () => boolean;
}

const KEY: unique symbol = /*@__PURE__*/ Symbol.for('odradek.refusals');

let known: Ledger | undefined;

/** It is global because a bundled app has its own copy of `refuse`, while the server runs the installed package. */
function ledger(): Ledger {
  if (known !== undefined) return known;
  // oxlint-disable-next-line no-restricted-globals -- nothing else is shared by two copies of this module
  const shared = globalThis as { [KEY]?: Ledger };
  shared[KEY] ??= {
    collected: undefined,
    claimants: new Set(),
    strays: [],
    strayCount: 0,
    returned: new WeakSet(),
  };
  known = shared[KEY];
  return known;
}

export function noteMade(refusal: Refusal): void {
  const it = ledger();
  if (it.collected !== undefined) {
    it.collected ??= [];
    if (it.collected.length < REFUSALS_MAX) it.collected.push(refusal);
    return;
  }
  for (const claim of it.claimants) if (claim(refusal)) return;
  if (it.isOtherCode?.()) return;
  it.strays[it.strayCount % REFUSALS_MAX] = refusal;
  it.strayCount++;
}

export function noteReturned(refusal: Refusal): void {
  ledger().returned.add(refusal);
}

/** Whether no call has returned it so far. */
export const isDropped = (refusal: Refusal): boolean => !ledger().returned.has(refusal);

/** Pass the result to `endCollecting`, also after an exception. Neither allocates, since each message passes them. */
export function beginCollecting(): Collected {
  const it = ledger();
  const outer = it.collected;
  it.collected = null;
  return outer;
}

/** Returns the refusals since `beginCollecting`, or undefined if there were none. */
export function endCollecting(outer: Collected): Refusal[] | undefined {
  const it = ledger();
  const made = it.collected;
  it.collected = outer;
  return made ?? undefined;
}

export const claimants = (): Set<Claimant> => ledger().claimants;

/** A set that has lived long would leave garbage in the old heap at each change, so an empty one is replaced. */
export function addClaimant(claimant: Claimant): void {
  const it = ledger();
  if (it.claimants.size === 0) it.claimants = new Set();
  it.claimants.add(claimant);
}

/** The first function that is given stays in use. */
export function screenStrays(isOtherCode: () => boolean): void {
  ledger().isOtherCode ??= isOtherCode;
}

export const strayCount = (): number => ledger().strayCount;

/** The strays since `strayCount` had this value. Undefined if they are too many to be known. */
export function straysSince(count: number): Refusal[] | undefined {
  const it = ledger();
  if (it.strayCount - count > REFUSALS_MAX) return undefined;
  const strays: Refusal[] = [];
  for (let at = count; at < it.strayCount; at++) strays.push(it.strays[at % REFUSALS_MAX]!);
  return strays;
}
