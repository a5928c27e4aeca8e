/**
 * Loads the SASL code lazily, the first time that a connection needs it. The `#sasl` import in package.json resolves to
 * this file in browsers. Elsewhere it resolves to at-once.ts, which loads the SASL code at startup.
 */
import { ConnectionLost } from '../errors/errors.ts';
import type { LoadLogin } from './at-once.ts';

/** Rejects with a retriable error, because the page may be offline. */
export const loadLogin: LoadLogin = async () => {
  try {
    return (await import('./login.ts')).Login;
  } catch (cause) {
    throw new ConnectionLost('the code for authentication cannot be loaded: check the network', {
      cause,
    });
  }
};
