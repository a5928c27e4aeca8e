/**
 * The version of the module `odradek/bus` that Node loads, for example when a server renders a web page. In a browser,
 * `openBus` connects a client to a broker that all tabs share. This broker can run only in a browser. So in Node,
 * `openBus` always rejects, and the error explains the reason.
 */
export { topic } from '@odradek/client';

export const openBus = (): Promise<never> =>
  Promise.reject(
    new Error(
      'openBus needs a browser, because the bus runs in its tabs. Call it in the page, after the first rendering. On a server, use connect() of `odradek`.',
    ),
  );
