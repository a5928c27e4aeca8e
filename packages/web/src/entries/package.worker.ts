/**
 * Every worker that the package `odradek` starts in a browser runs this file. Depending on the name of the worker, the
 * file imports either tab.worker.ts or broker.worker.ts. Both modules are bundled with this file, so the import needs
 * no download. If the worker had to wait for a download, it would miss the first message from the page.
 */
if (name === 'tab') void import('../worker/tab.worker.ts');
else void import('../worker/broker.worker.ts');

export {};
