/**
 * Loads the functions that implement the admin client (`Admin`) when the program starts, with a static import. Web
 * pages use when-used.ts instead, which loads the functions at the first call. The entry `#admin` in package.json
 * chooses between the two files.
 */
import * as functions from './admin-functions.ts';

export type AdminFunctions = typeof functions;
export type LoadAdminFunctions = () => Promise<AdminFunctions>;

export const loadAdminFunctions: LoadAdminFunctions = () => Promise.resolve(functions);
