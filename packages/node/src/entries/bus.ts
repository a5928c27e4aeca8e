/**
 * The stub that Node loads for `odradek/bus`, for example during server-side rendering. The real `openBus` connects to
 * a broker that runs in the browser and is shared by all tabs. Node cannot run that broker, so here `openBus` always
 * rejects with an error that explains why.
 */
export { topic } from '@odradek/client';
export { UnsentRecords } from '@odradek/web/sign-out';

export const openBus = (): Promise<never> =>
  Promise.reject(
    new Error(
      'openBus needs a browser, because the bus runs in its tabs. Call it in the page, after the first rendering. On a server, use connect() of `odradek`.',
    ),
  );
