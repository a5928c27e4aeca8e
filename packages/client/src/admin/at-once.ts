/**
 * Loads the functions of `Admin` with a static import, when the program starts. Web pages use when-used.ts instead,
 * which loads the functions at the first call. The entry `#admin` in package.json chooses between the two files.
 */
import * as functions from './admin-functions.ts';

export type AdminFunctions = typeof functions;
export type LoadAdminFunctions = () => Promise<AdminFunctions>;

export const loadAdminFunctions: LoadAdminFunctions = () => Promise.resolve(functions);
