/**
 * The entry point of every web worker that the `odradek` package starts. The worker's name selects the code to run:
 * tab.worker.ts for a broker that several tabs share, or broker.worker.ts for a dedicated broker.
 */

// Both modules are bundled with this file. A worker that had to wait for a download would miss the first message from
// the page.
if (name === 'tab') void import('../worker/tab.worker.ts');
else void import('../worker/broker.worker.ts');

export {};
