/**
 * Imports the code for SASL statically, so that this code is loaded when the program starts. Web pages use when-used.ts
 * instead, which loads this code only when a connection needs it. The entry `#sasl` in package.json chooses between the
 * two files.
 */
import { Login } from './login.ts';

export type LoadLogin = () => Promise<typeof Login>;

export const loadLogin: LoadLogin = () => Promise.resolve(Login);
