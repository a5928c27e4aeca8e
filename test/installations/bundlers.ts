/**
 * Checks that the package `odradek` works in a web page. Each bundler (Vite, webpack and others) builds the same page,
 * and a browser opens the result.
 */
import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientPage } from '../support/patient-context.ts';
import type { Installation } from './installation.ts';
import { serveFolder } from './serve-folder.ts';
import type { Support, Tool } from './tool.ts';

const PAGE =
  '<!doctype html><title>reader</title><script type="module" src="./page.js"></script>\n';
/** The import runs page.js in the browser. On the server, page.js does nothing. */
const NEXT_PAGE = `import '../page.js';
export default function Page() {
  return null;
}
`;
const START_TIMEOUT_MS = 60_000;

export const BUNDLERS: readonly Tool[] = [
  serving('Vite, development', ['vite@8'], 'vite/bin/vite.js', ['--port', '0']),
  building('Vite, build', ['vite@8'], 'vite/bin/vite.js', ['build', '--outDir', 'out']),
  building('webpack 5', ['webpack@5', 'webpack-cli@8'], 'webpack/bin/webpack.js', [
    '--entry=./page.js',
    '--output-path=out',
    '--output-filename=page.js',
    '--mode=production',
  ]),
  building('esbuild', ['esbuild@0'], '.bin/esbuild', [
    'page.js',
    '--bundle',
    '--splitting',
    '--format=esm',
    '--outdir=out',
  ]),
  building('Rollup', ['rollup@5', '@rollup/plugin-node-resolve@16'], 'rollup/dist/bin/rollup', [
    'page.js',
    '--plugin=@rollup/plugin-node-resolve={browser:true}',
    '--dir=out',
  ]),
  {
    name: 'Next.js',
    packages: ['next@16', 'react@19', 'react-dom@19'],
    async check(installation, broker) {
      mkdirSync(join(installation.folder, 'pages'));
      writeFileSync(join(installation.folder, 'pages/index.js'), NEXT_PAGE);
      const next = installation.tool('next/dist/bin/next');
      const built = installation.run(process.execPath, [next, 'build']);
      if (!built.succeeded) return unsupported(built.output);
      return served(
        installation,
        [next, 'start', '--port', '0', '--hostname', '127.0.0.1'],
        broker,
      );
    },
  },
];

/** A bundler that writes the page to a folder. */
function building(
  name: string,
  packages: readonly string[],
  program: string,
  args: readonly string[],
): Tool {
  return {
    name,
    packages,
    async check(installation, broker) {
      const out = join(installation.folder, 'out');
      writeFileSync(join(installation.folder, 'index.html'), PAGE);
      mkdirSync(out, { recursive: true });
      writeFileSync(join(out, 'index.html'), PAGE);
      const path = installation.tool(program);
      // esbuild installs a native program. The others are scripts for Node.
      const isNative = program.startsWith('.bin/');
      const { succeeded, output } = installation.run(isNative ? path : process.execPath, [
        ...(isNative ? [] : [path]),
        ...args,
      ]);
      if (!succeeded) return unsupported(output);
      await using site = await serveFolder(out);
      return await inBrowser(site.origin, broker);
    },
  };
}

/** A bundler that serves the page with its own development server. */
function serving(
  name: string,
  packages: readonly string[],
  program: string,
  args: readonly string[],
): Tool {
  return {
    name,
    packages,
    check(installation, broker) {
      writeFileSync(join(installation.folder, 'index.html'), PAGE);
      return served(
        installation,
        [installation.tool(program), ...args, '--host', '127.0.0.1'],
        broker,
      );
    },
  };
}

/** Starts the server of a tool and opens the page. The server prints its address. */
async function served(
  installation: Installation,
  args: readonly string[],
  broker: string,
): Promise<Support> {
  const server = spawn(process.execPath, args, {
    cwd: installation.folder,
    env: { ...process.env, NO_COLOR: '1', FORCE_COLOR: '0' },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  try {
    const origin = await new Promise<string>((resolve, reject) => {
      let output = '';
      const fail = (): void =>
        reject(new Error(`the server did not print its address:\n${output}`));
      setTimeout(fail, START_TIMEOUT_MS).unref();
      server.once('close', fail);
      for (const stream of [server.stdout, server.stderr])
        stream.on('data', (chunk: Buffer) => {
          output += chunk.toString();
          const address = /http:\/\/(?:127\.0\.0\.1|localhost):\d+/.exec(output);
          if (address !== null) resolve(address[0]);
        });
    });
    return await inBrowser(origin, broker);
  } finally {
    server.kill('SIGKILL');
  }
}

async function inBrowser(origin: string, broker: string): Promise<Support> {
  const browser = sharedChromium();
  try {
    const page = await patientPage(browser);
    const errors: string[] = [];
    page.on('pageerror', (error) => errors.push(String(error)));
    await page.goto(`${origin}/?broker=${broker}`);
    await page.waitForFunction(() => 'result' in globalThis).catch(() => {});
    const support = await page.evaluate(
      () => (globalThis as { readonly result?: Promise<unknown> }).result,
    );
    return (support as Support | undefined) ?? unsupported(errors.join('\n'));
  } finally {
    await browser.close();
  }
}

const unsupported = (error: string): Support => {
  const outcome = { works: false, error };
  return { client: outcome, bus: outcome, broker: outcome };
};
