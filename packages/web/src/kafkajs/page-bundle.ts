/** Provides the options that esbuild needs to bundle KafkaJS 2.2.4 for a web page. */
export interface PageBundleOptions {
  readonly platform: 'browser';
  readonly alias: Record<string, string>;
  readonly inject: string[];
  readonly define: Record<string, string>;
}

/**
 * Returns options for esbuild that replace Node's modules and globals, so that KafkaJS 2.2.4 can run in a page. Call it
 * in the build script, in Node.
 *
 * @param folder - the folder of this package's files for KafkaJS. The default finds them.
 *
 * @example
 * ```js
 * import { kafkajsPageBundle } from 'odradek/kafkajs-page-bundle';
 * import { build } from 'esbuild';
 *
 * await build({ entryPoints: ['app.js'], bundle: true, format: 'esm', outfile: 'out.js', ...kafkajsPageBundle() });
 * ```
 */
export function kafkajsPageBundle(folder: URL = ownFolder()): PageBundleOptions {
  // In the published package, the files are compiled.
  const ending = isBuilt() ? 'js' : 'ts';
  const pathOf = (name: string): string => {
    const { pathname } = new URL(name, folder);
    // On Windows the path is "/C:/...".
    return decodeURIComponent(pathname).replace(/^\/([A-Za-z]:)/, '$1');
  };
  const modules = pathOf(`./node-modules.${ending}`);
  return {
    platform: 'browser',
    alias: {
      events: pathOf('./node-events.cjs'),
      util: modules,
      zlib: modules,
      crypto: modules,
      net: modules,
      tls: modules,
      assert: pathOf('./node-assert.cjs'),
    },
    // Only the code in the bundle sees `Buffer` and `process`, not the rest of the page.
    inject: [pathOf(`./node-globals.${ending}`)],
    define: { global: 'globalThis' },
  };
}

const isBuilt = (): boolean => import.meta.url.endsWith('/kafkajs-page-bundle.cjs');
const ownFolder = (): URL => new URL(isBuilt() ? '../kafkajs/' : '.', import.meta.url);
