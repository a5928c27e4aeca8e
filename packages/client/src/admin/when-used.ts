/**
 * Loads the functions of `Admin` when a web page first calls one of them. Programs outside the browser use at-once.ts
 * instead of this file. The entry `#admin` in package.json chooses between the two files.
 */
import { ConnectionLost } from '../errors.ts';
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
