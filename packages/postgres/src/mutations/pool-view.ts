import type { Pool } from '../pool.ts';
import type { Session } from './session.ts';

function ignoreListener<T>(this: T): T {
  return this;
}

const EVENTS = {
  on: ignoreListener,
  once: ignoreListener,
  off: ignoreListener,
  removeListener: ignoreListener,
};

/** A call's transaction in the shape of `pool`. It has the same prototype, because that is how ORMs recognise a pool. */
export function poolViewOf(pool: Pool, session: Session): Pool {
  const view = {
    ...EVENTS,
    options: {},
    query: session.queryOf(),
    async connect() {
      const client = {};
      return { ...EVENTS, query: session.queryOf(client), release: () => session.release(client) };
    },
    async end() {},
    /** Prisma takes what it does not recognise for options, and would connect outside the transaction. */
    get connectionString(): never {
      throw new TypeError(
        'tx.pool was not recognised as a pool: the ORM must use the same copy of pg as the app',
      );
    },
  };
  return Object.setPrototypeOf(view, Object.getPrototypeOf(pool)) as Pool;
}
