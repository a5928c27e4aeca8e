/**
 * The version of the module `odradek/bus` that Node loads, for example when a server renders a web page. This module's
 * bus is a client plus a broker that browser tabs share, and it runs only in a browser. So in Node, `openBus` always
 * rejects, and the error explains the reason.
 */
export { topic } from '@odradek/client';

export const openBus = (): Promise<never> =>
  Promise.reject(
    new Error(
      'openBus needs a browser, because the bus runs in its tabs. Call it in the page, after the first rendering. On a server, use connect() of `odradek`.',
    ),
  );
