/**
 * Loads the SASL login code at startup, with a static import. Web pages use when-used.ts instead, which delays the
 * import until a connection needs to log in. The entry `#sasl` in package.json selects either that file or this one.
 */
import { Login } from './login.ts';

export type LoadLogin = () => Promise<typeof Login>;

export const loadLogin: LoadLogin = () => Promise.resolve(Login);
