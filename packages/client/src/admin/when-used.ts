/**
 * Loads the code behind the `Admin` client lazily, when a web page first calls one of its methods. Outside the browser,
 * at-once.ts is used instead: the `#admin` entry in package.json selects one of the two files.
 */
import { ConnectionLost } from '../errors/errors.ts';
import type { LoadAdminFunctions } from './at-once.ts';

/** Rejects with a retriable error, because the page may be offline. */
export const loadAdminFunctions: LoadAdminFunctions = async () => {
  try {
    return await import('./admin-functions.ts');
  } catch (cause) {
    throw new ConnectionLost('the code for administration cannot be loaded: check the network', {
      cause,
    });
  }
};
