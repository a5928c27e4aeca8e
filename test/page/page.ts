/**
 * Lets a test that runs in Node open a page in Chromium. The page's code is bundled with esbuild and served with a
 * Content-Security-Policy. Use this module to test HTTP response headers or offline behaviour. The tests in
 * test/browser cannot check these, because they run inside a page themselves.
 */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import type { Page } from 'playwright-core';
import { build } from 'esbuild';
import type { OutputFile } from 'esbuild';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientContext } from '../support/patient-context.ts';

export interface OpenPage extends AsyncDisposable {
  readonly page: Page;
  /** The requested paths. */
  readonly requested: readonly string[];
  /** Errors that the page did not catch. */
  readonly errors: readonly string[];
  /** The lines that the page wrote to its console. */
  readonly consoleLines: readonly string[];
}

export interface Site extends AsyncDisposable {
  /** Opens the page in a new browser context with this Content-Security-Policy. */
  open(policy: string): Promise<OpenPage>;
  /** The address for further pages in the same context. */
  readonly url: string;
}

const TYPES: Readonly<Record<string, string>> = {
  '.js': 'text/javascript',
  '.ts': 'text/javascript',
  '.wasm': 'application/wasm',
};
const WORKERS = join(import.meta.dirname, '../../packages/web/src/worker');
const PRELUDE = '/prelude.js';
const HTML = `<!doctype html><title>app</title><script src="${PRELUDE}"></script><script type="module" src="/start.js"></script>`;

/** The source text of an application, and the folder for its imports. By default, this is the folder of this file. */
export interface Code {
  readonly code: string;
  readonly resolveDir?: string;
}

/**
 * Serves a page, and can open it in a browser. `entry` is the file or the source text of its application. If a file
 * exports `app`, it becomes a global of the page. `files` contains further files by their path.
 */
export const startSite = async (
  entry: string | Code,
  files: Readonly<Record<string, Uint8Array>> = {},
  { prelude }: Pick<ServeOptions, 'prelude'> = {},
): Promise<Site> => {
  let policy = '';
  const site = await serveSite(entry, { files, policy: () => policy, ...(prelude && { prelude }) });
  const browser = sharedChromium();

  return {
    url: site.origin,
    async open(contentPolicy) {
      policy = contentPolicy;
      const context = await patientContext(browser);
      const page = await context.newPage();
      const requested: string[] = [];
      const errors: string[] = [];
      const consoleLines: string[] = [];
      page.on('request', (request) => requested.push(new URL(request.url()).pathname));
      page.on('pageerror', (error) => errors.push(String(error)));
      page.on('console', (message) => consoleLines.push(message.text()));
      await page.goto(site.origin);
      await page.waitForFunction(() => 'app' in globalThis);
      return {
        page,
        requested,
        errors,
        consoleLines,
        [Symbol.asyncDispose]: () => context.close(),
      };
    },
    async [Symbol.asyncDispose]() {
      await browser.close();
      await site[Symbol.asyncDispose]();
    },
  };
};

export interface ServedSite extends AsyncDisposable {
  readonly origin: string;
}

export interface ServeOptions {
  readonly files?: Readonly<Record<string, Uint8Array>>;
  readonly policy?: () => string;
  /** A script that runs before the application, in pages and in workers. It is created for each request. */
  readonly prelude?: () => string;
}

/** Serves the application without starting a browser. */
export async function serveSite(
  entry: string | Code,
  { files = {}, policy = () => '', prelude = () => '' }: ServeOptions = {},
): Promise<ServedSite> {
  const served = new Map(Object.entries(files));
  for (const { path, contents } of await bundled(entry)) served.set(path, contents);
  const contentsOf = (url: string): string | Uint8Array | undefined => {
    if (url === '/') return HTML;
    if (url === PRELUDE) return prelude();
    const contents = served.get(url);
    if (contents === undefined || !url.endsWith('.worker.ts')) return contents;
    return `${prelude()}\n${Buffer.from(contents).toString()}`;
  };
  const server = createServer(({ url = '/' }, response) => {
    const contents = contentsOf(url);
    response.setHeader('content-security-policy', policy());
    response.setHeader('content-type', url === '/' ? 'text/html' : (TYPES[extname(url)] ?? ''));
    response.statusCode = contents === undefined ? 404 : 200;
    response.end(contents);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

async function bundled(
  entry: string | Code,
): Promise<readonly { readonly path: string; readonly contents: Uint8Array }[]> {
  const { outputFiles } = await build({
    stdin: {
      contents:
        typeof entry === 'string'
          ? `import { app } from ${JSON.stringify(entry)}; globalThis.app = app;`
          : `globalThis.app = {};\n${entry.code}`,
      loader: 'ts',
      resolveDir: (typeof entry === 'string' ? undefined : entry.resolveDir) ?? import.meta.dirname,
    },
    bundle: true,
    minify: true,
    splitting: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    outdir: '/',
    entryNames: 'start',
    write: false,
    logLevel: 'warning',
  });
  return [...outputFiles, ...(await workersOf(outputFiles))];
}

/**
 * Bundles the programs of workers and serves them next to the page. Vite does this when it finds
 * `new Worker(new URL('./tab.worker.ts', import.meta.url))` in the code, but esbuild does not.
 */
async function workersOf(files: readonly OutputFile[]): Promise<readonly OutputFile[]> {
  const named = files.flatMap(({ text }) => [...text.matchAll(/\.\/([\w-]+\.worker)\.ts/g)]);
  const names = [...new Set(named.map(([, name]) => name!))];
  for (const name of names) if (!workers.has(name)) workers.set(name, bundledWorker(name));
  return (await Promise.all(names.map((name) => workers.get(name)!))).flat();
}

/** The programs of workers are the same for every page, so a process bundles each only once. */
const workers = new Map<string, Promise<readonly OutputFile[]>>();

async function bundledWorker(name: string): Promise<readonly OutputFile[]> {
  const { outputFiles } = await build({
    entryPoints: [join(WORKERS, `${name}.ts`)],
    bundle: true,
    minify: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    outdir: '/',
    outExtension: { '.js': '.ts' },
    write: false,
  });
  return outputFiles;
}
