/** Loads the module that exports an app. */
import { statSync } from 'node:fs';
import { Module } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isApp, type App } from '@odradek/rooms/app';
import { UsageError } from './world.ts';

type Exports = { readonly default?: Exports; readonly app?: unknown } | undefined;

const TYPESCRIPT_ERRORS = ['ERR_UNKNOWN_FILE_EXTENSION', 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX'];

export async function importApp(file: string, subject = '--app'): Promise<App> {
  const path = resolve(file);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true)
    throw new UsageError(`${subject}: there is no file ${path}`);
  const exports = await importFile(path).catch((cause: NodeJS.ErrnoException) => {
    const isTypeScript = TYPESCRIPT_ERRORS.includes(cause?.code ?? '');
    throw new UsageError(
      isTypeScript
        ? `${subject}: Node ${process.versions.node} cannot import ${file} (${cause.message}). Compile it to JavaScript, or install tsx and set NODE_OPTIONS="--import tsx". Node itself imports only TypeScript whose types it can erase`
        : `${subject}: ${file} cannot be loaded: ${cause?.stack ?? String(cause)}`,
      { cause },
    );
  });
  // The exports of a CommonJS module are the default export.
  const app = [exports, exports?.default].flatMap((it) => [it?.default, it?.app]).find(isApp);
  if (app !== undefined) return app;
  throw new UsageError(
    `${subject}: ${file} must export the result of defineApp(), as its default export or as \`app\``,
  );
}

/**
 * The builds of the command turn `import()` into `require()`, or run it in a script that has no loader. So Node's own
 * loader compiles this one.
 */
function importFile(path: string): Promise<Exports> {
  const importer = new Module(path) as Module & { _compile(code: string, name: string): void };
  // oxlint-disable-next-line no-underscore-dangle -- Node's name
  importer._compile('module.exports = (url) => import(url);', `${path}.importer.cjs`);
  return (importer.exports as (url: string) => Promise<Exports>)(pathToFileURL(path).href);
}
