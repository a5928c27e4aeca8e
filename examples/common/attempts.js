// Limits the guessing of passwords. It counts for each address and not for each name, so that nobody can lock another out.

const FAILURES_MAX = 10;
const PERIOD_MS = 60_000;
const CLIENTS_MAX = 100_000;

/**
 * With IPv6, one client has all addresses that begin with the same 64 bits.
 * @param {string} address
 */
function clientOf(address) {
  if (!address.includes(':') || address.includes('.')) return address.slice(0, 64);
  const [head, tail = []] = address.split('::').map((part) => part.split(':'));
  const zeros = Array(Math.max(0, 8 - head.length - tail.length)).fill('0');
  const groups = [...head, ...zeros, ...tail].slice(0, 4);
  return groups.map((group) => Number.parseInt(group || '0', 16)).join(':');
}

export class Attempts {
  /** @type {Map<string, { failures: number, endMs: number }>} The period that ends first comes first. */
  #periods = new Map();

  /**
   * Takes an attempt whose password was already compared, so that parallel attempts cannot overtake the count.
   * @param {string} address
   * @param {boolean} isRight
   * @returns {number} for how many seconds the client must wait. Unless it is 0, the client must not learn `isRight`.
   */
  judge(address, isRight, nowMs = Date.now()) {
    for (const [client, { endMs }] of this.#periods) {
      if (endMs > nowMs && this.#periods.size < CLIENTS_MAX) break;
      this.#periods.delete(client);
    }
    const client = clientOf(address);
    const { failures = 0, endMs = nowMs + PERIOD_MS } = this.#periods.get(client) ?? {};
    if (failures >= FAILURES_MAX) return Math.max(1, Math.ceil((endMs - nowMs) / 1000));
    if (!isRight) this.#periods.set(client, { failures: failures + 1, endMs });
    return 0;
  }
}

/** @param {number} seconds */
export const tooManyAttempts = (seconds) =>
  new Response(`Too many wrong passwords. Try again in ${seconds} s.`, {
    status: 429,
    headers: { 'retry-after': String(seconds) },
  });
