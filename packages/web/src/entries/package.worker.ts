/**
 * The entry point of every worker that the `odradek` package starts in a browser. Depending on the worker's name, it
 * imports either tab.worker.ts or broker.worker.ts. Both are bundled with this file, because a worker that had to wait
 * for a download would miss the first message from the page.
 */
if (name === 'tab') void import('../worker/tab.worker.ts');
else void import('../worker/broker.worker.ts');

export {};
