/** Keeps Vite from handing out the data folder. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve, sep } from 'node:path';

export interface ResolvedViteConfig {
  readonly root: string;
  /** Empty if there is none. */
  readonly publicDir: string;
  readonly command: string;
  readonly build: { readonly outDir: string };
  readonly server: { readonly fs: { readonly strict: boolean } };
  readonly logger: { warn(message: string): void };
  fsDenyGlob?: (path: string) => boolean;
}

/** Returns a test for paths in `folder`. It ignores the case of letters, as some disks do. */
export function isWithin(folder: string): (path: string) => boolean {
  const prefixOf = (path: string): string => join(resolve(path), sep).toLowerCase();
  const prefixes = [folder, realPathOf(folder)].map(prefixOf);
  return (path) => prefixes.some((prefix) => prefixOf(path).startsWith(prefix));
}

/**
 * Extends the test that Vite has made of `server.fs.deny`. An entry in that list would replace Vite's defaults, which
 * hide `.env` and keys.
 */
export function hideFromFileServer(config: ResolvedViteConfig, dataDir: string): void {
  const { root, publicDir, build, fsDenyGlob: isDenied } = config;
  const isData = isWithin(dataDir);
  if (isData(root))
    throw new Error(`odradek: the data folder ${dataDir} contains the app: choose another dataDir`);
  for (const published of [publicDir, build.outDir].filter(Boolean).map((it) => resolve(root, it)))
    if (!isWithin(published)(root) && isWithin(published)(realPathOf(dataDir)))
      throw new Error(
        `odradek: Vite publishes ${published}, and with it the data in ${dataDir}: choose another dataDir`,
      );
  if (config.command !== 'serve') return;
  if (typeof isDenied !== 'function')
    throw new Error(
      'odradek: the plugin cannot hide the data from this version of Vite: use Vite 6 or newer, and the newest Odradek',
    );
  config.fsDenyGlob = (path) => isData(path) || isDenied(path);
  if (!config.server.fs.strict)
    config.logger.warn(
      `odradek: server.fs.strict is off, so Vite hands out the data in ${dataDir}`,
    );
}

/** Also for a path that does not exist yet. */
function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path));
}
