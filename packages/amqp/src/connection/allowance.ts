/** Limits one kind of memory, for each connection and for all connections of a server together. */
import { AmqpError } from '../errors.ts';
import { MODEST_BYTES_MAX } from '../limits.ts';

/** Shared by the connections of a server. */
export interface Pool {
  /** What the memory is used for, as the subject of the error message. */
  readonly use: string;
  readonly bytesMax: { readonly connection: number; readonly server: number };
  bytes: number;
}

/** The share of one connection in a pool. */
export class Allowance {
  readonly #pool: Pool;
  #bytes = 0;
  #isClosed = false;

  constructor(pool: Pool) {
    this.#pool = pool;
  }

  hasRoomFor(bytes: number): boolean {
    return this.#exceeded(bytes) === undefined;
  }

  /** Throws AmqpError, and counts nothing, if there is no room. */
  take(bytes: number): void {
    const scope = this.#exceeded(bytes);
    if (scope === undefined) return this.count(bytes);
    const { use, bytesMax } = this.#pool;
    throw new AmqpError(
      'limit-exceeded',
      `the ${use} of this ${scope} need more than ${bytesMax[scope]} bytes: use fewer at a time`,
    );
  }

  /** Counts memory that is in use already. */
  count(bytes: number): void {
    this.#bytes += bytes;
    if (!this.#isClosed) this.#pool.bytes += bytes;
  }

  give(bytes: number): void {
    this.count(-bytes);
  }

  /** Gives everything back to the pool, because the connection has ended. */
  close(): void {
    if (!this.#isClosed) this.#pool.bytes -= this.#bytes;
    this.#isClosed = true;
  }

  #exceeded(bytes: number): keyof Pool['bytesMax'] | undefined {
    const { bytesMax, bytes: allBytes } = this.#pool;
    const ownBytes = this.#bytes + bytes;
    if (ownBytes > bytesMax.connection) return 'connection';
    return ownBytes > MODEST_BYTES_MAX && allBytes + bytes > bytesMax.server ? 'server' : undefined;
  }
}
