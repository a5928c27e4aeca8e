// `npm run site` builds the manual as a static site, and fails if the site has a dead link. docs/internals/site.md
// explains the steps.
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { build as buildWithVite, preview } from 'vite';
import { provideSiteGenerator, siteGeneratorFolder } from './setup/separate-packages.mjs';
import { allowAnyPath } from './site/any-path.mjs';
import { deadLinksIn } from './site/dead-links.mjs';
import { writeSources } from './site/sources.mjs';
import { root } from './tree.mjs';

const HELP = `npm run site -- [options]
  --out <folder>   an empty or new folder for the site (default: .cache/site, which is replaced)
  --serve          afterwards, serve the site on this machine until Ctrl-C
`;
const { values } = parseArgs({
  options: {
    out: { type: 'string' },
    serve: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  process.stdout.write(HELP);
  process.exit(0);
}

const outDir = resolve(process.env.INIT_CWD ?? '.', values.out ?? join(root, '.cache/site'));
// The build deletes all that the folder contains.
if (values.out !== undefined && existsSync(outDir) && readdirSync(outDir).length > 0) {
  process.stderr.write(`${outDir} is not empty. Delete it, or name another folder.\n`);
  process.exit(2);
}

const installed = (path) => join(siteGeneratorFolder, 'node_modules', path);
await provideSiteGenerator();
await buildManual();
cpSync(installed('mermaid/dist/mermaid.min.js'), join(outDir, 'mermaid.min.js'));
await buildWithVite({
  configFile: join(root, 'demo/vite.config.ts'),
  logLevel: 'error',
  build: { outDir: join(outDir, 'board') },
});

const dead = deadLinksIn(outDir);
for (const link of dead) process.stderr.write(`dead link in ${link}\n`);
process.exitCode = dead.length === 0 ? 0 : 1;
process.stdout.write(`The site is in ${outDir}\n`);
if (values.serve) {
  const server = await preview({
    configFile: false,
    appType: 'mpa',
    build: { outDir },
    preview: { host: '127.0.0.1' },
  });
  process.stdout.write(`Open ${server.resolvedUrls.local[0]}\n`);
}

async function buildManual() {
  const vitePress = await import(pathToFileURL(installed('vitepress/dist/node/index.js')));
  // The files of this folder find the generator's node_modules. Each run has its own.
  const sources = mkdtempSync(join(siteGeneratorFolder, 'sources-'));
  try {
    writeSources(sources);
    await vitePress.build(sources, { outDir, reportCompressedSize: false });
  } finally {
    rmSync(sources, { recursive: true, force: true });
  }
  // A host sends this page for addresses of any depth, so it could not find its scripts.
  rmSync(join(outDir, '404.html'));
  allowAnyPath(outDir);
}
