/** Lets a page make the records of a sender wait for those of another outbox. It is not part of the public API. */

/** Resolves with how many of the next records may be sent, which is at least one. `reach` rejects unless the server answers. */
export type SendGate = (
  timesMs: readonly number[],
  reach: () => Promise<unknown>,
) => Promise<number>;

/** By `OutboxSender`. */
export const sendGates: WeakMap<object, SendGate> = new WeakMap();
