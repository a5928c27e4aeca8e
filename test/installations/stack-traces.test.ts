/** A stack trace from the installed package names our functions and leads to readable code, without any flag. */
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { build, createServer } from 'vite';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { patientPage } from '../support/patient-context.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { MapWithSources, framesOf, type Frame } from '../support/stack-frames.ts';
import { Installation } from './installation.ts';
import { copyInstalledBuild } from './installed-build.ts';
import { serveFolder } from './serve-folder.ts';

/** A limit cannot be negative. */
const PROGRAM = `import { defineApp } from 'odradek/app';
defineApp({ topics: {}, authenticate() {}, rooms: {}, limits: { user: { connections: -1 } } });
`;
const PAGE = '<!doctype html><script type="module" src="./mistake.js"></script>';

const browser = sharedChromium();
let installation: Installation;
beforeAll(async () => {
  installation = new Installation();
  await copyInstalledBuild(installation.folder);
  writeFileSync(join(installation.folder, 'mistake.js'), PROGRAM);
  writeFileSync(join(installation.folder, 'index.html'), PAGE);
});
afterAll(async () => {
  await browser.close();
  installation[Symbol.dispose]();
});

async function framesInPage(address: string): Promise<Frame[]> {
  await using page = await patientPage(browser);
  const [error] = await Promise.all([page.waitForEvent('pageerror'), page.goto(address)]);
  return framesOf(error.stack!);
}

const download = async (address: string): Promise<string> => (await fetch(address)).text();

/** Takes the line of code of each frame in the package, from the innermost to the outermost. */
function expectReadable(lines: readonly string[]): void {
  expect(lines[0]).toMatch(/^\s+.*\bnew RangeError\(/);
  // A call of a function that has its real name.
  expect(lines.at(-1)).toMatch(/^\s+.*\b[a-z]+[A-Z]\w+\(/);
  expect(Math.max(...lines.map((it) => it.length))).toBeLessThan(250);
}

it('in Node', () => {
  const { output } = installation.run(process.execPath, ['mistake.js']);
  const frames = framesOf(output).filter(({ file }) => file.includes('node_modules/odradek/'));
  expect(frames.at(-1)!.name).toMatch(/^defineApp/);
  expectReadable(frames.map(({ file, line }) => readFileSync(file, 'utf8').split('\n')[line - 1]!));
});

it("in a page under Vite's development server", async () => {
  const server = await createServer({
    root: installation.folder,
    logLevel: 'error',
    server: { host: '127.0.0.1', port: 0, watch: null },
  });
  onTestFinished(() => server.close());
  await server.listen();
  const address = server.resolvedUrls!.local[0]!;
  const frames = (await framesInPage(address)).filter(({ file }) => file.includes('node_modules'));
  expect(frames.at(-1)!.name).toMatch(/^defineApp/);
  const lines = frames.map(async ({ file, line }) => (await download(file)).split('\n')[line - 1]!);
  expectReadable(await Promise.all(lines));

  // A debugger asks for the map of an embedded worker at this address.
  const [name] = readdirSync(installation.tool('odradek/dist/workers'));
  const map = await download(`${address}node_modules/odradek/dist/workers/${name}`);
  expect(JSON.parse(map)).toMatchObject({ version: 3 });
});

it('in a production build with source maps', async () => {
  await build({ root: installation.folder, logLevel: 'error', build: { sourcemap: true } });
  await using site = await serveFolder(join(installation.folder, 'dist'));
  const frames = await framesInPage(site.origin);
  const map = new MapWithSources(await download(`${frames[0]!.file}.map`));
  // Vite's minifier inlines the callers, so only the innermost frame is certain to exist.
  const { source, text } = map.originOf(frames[0]!);
  expect(source).toContain('node_modules/odradek/dist/lib/page/');
  expect(text).toMatch(/^\s+.{0,200}\bnew RangeError\(.{0,200}$/);
});

it('of the console has a map with sources for each of its scripts', () => {
  const folder = installation.tool('odradek/dist/console/dist/console');
  const read = (name: string): string =>
    brotliDecompressSync(readFileSync(join(folder, `${name}.br`))).toString();
  const scripts = readdirSync(folder).flatMap((name) => /^.+-\w{8}\.js/.exec(name) ?? []);
  expect(scripts.length).toBeGreaterThan(0);
  for (const name of new Set(scripts)) {
    expect(read(name)).toContain(`//# sourceMappingURL=${name}.map`);
    const { sources, sourcesContent } = JSON.parse(read(`${name}.map`));
    expect(sourcesContent.filter(Boolean)).toHaveLength(sources.length);
  }
});
