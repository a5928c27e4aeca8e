/**
 * Every worker that the package `odradek` starts in a browser runs this file. Depending on the name of the worker, the
 * file imports one of two modules. The build bundles both modules with this file. If a worker first had to download its
 * module, it would miss the page's first message.
 */
if (name === 'tab') void import('../worker/tab.worker.ts');
else void import('../worker/broker.worker.ts');

export {};
