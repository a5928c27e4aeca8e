/**
 * Every worker that the package `odradek` starts in a browser runs this file. Depending on the name of the worker, the
 * file imports one of two modules. The build bundles both modules with this file, so the import needs no download.
 * During a download, the worker would miss the first message that the page sends to it.
 */
if (name === 'tab') void import('../worker/tab.worker.ts');
else void import('../worker/broker.worker.ts');

export {};
