/** The module `odradek/vite`. It runs an app's rooms in Vite's server, and hides their data from it. */
import { resolve } from 'node:path';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { BROKER_OPTIONS, refuseBareApp } from '../broker-options.ts';
import { hideFromFileServer, isWithin, type ResolvedViteConfig } from '../vite/hidden-folder.ts';
import { serveRooms, type VitePluginOptions, type ViteServer } from '../vite/rooms-in-vite.ts';

export type { VitePluginOptions };

const pluginOptions = (): OptionTable<VitePluginOptions> => ({
  ...BROKER_OPTIONS,
  path: 'string',
  onStart: 'function',
});

/** An item of Vite's `plugins`. */
export interface VitePlugin {
  readonly name: string;
}

/**
 * A plugin for Vite 6 or newer. It keeps the data folder from Vite's file server and watcher. With `app`, it also runs
 * the rooms in `vite dev` and `vite preview`. Without it, your own server starts the broker.
 *
 * @example
 * ```js
 * import { defineApp, topic } from 'odradek/app';
 * import { odradek } from 'odradek/vite';
 *
 * const app = defineApp({
 *   topics: { messages: topic('messages', { keep: 'forever' }) },
 *   authenticate: () => ({ id: 'guest' }),
 *   rooms: { lobby: { read: () => true, write: { messages: () => true } } },
 * });
 * export default { plugins: [odradek({ app })] };
 * ```
 */
export function odradek(options: VitePluginOptions = {}): VitePlugin {
  refuseBareApp('the plugin odradek', options);
  checkOptions('the plugin odradek', options, pluginOptions(), options?.logger);
  const dataDir = resolve(options.dataDir ?? '.odradek');
  const store = String(options.config?.['odradek.files.store'] ?? '');
  const folders = store === '' || store.startsWith('s3:') ? [dataDir] : [dataDir, resolve(store)];
  const serve = async (server: ViteServer, isPreview: boolean): Promise<void> => {
    const { mode, isProduction } = server.config;
    const isDevelopment = !isPreview && !isProduction && mode !== 'production';
    const devConsole = isDevelopment && (options.devConsole ?? true);
    // Vitest reads the same configuration, often while the development server has the folder.
    const isTest = server.config.plugins.some(({ name }) => name === 'vitest');
    if (options.app !== undefined && !isTest)
      await serveRooms(server, { ...options, dataDir, devConsole });
  };
  const plugin = {
    name: 'odradek',
    config: ({ server }: { readonly server?: { readonly watch?: unknown } }) =>
      server?.watch === null ? {} : { server: { watch: { ignored: folders.map(isWithin) } } },
    configResolved: (config: ResolvedViteConfig) =>
      folders.forEach((folder) => hideFromFileServer(config, folder)),
    configureServer: (server: ViteServer) => serve(server, false),
    configurePreviewServer: (server: ViteServer) => serve(server, true),
  };
  return plugin;
}
