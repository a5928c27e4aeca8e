// Writes the folder that VitePress builds: the pages of the manual, and all that they link to in the repository. The
// repository has no public address, so the site contains these files itself.
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync } from 'node:fs';
import { statSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { FOLDERS, linksOf, pagesIn } from '../manual.mjs';
import { root } from '../tree.mjs';
import { escapeHtml } from './html.mjs';

/** A browser shows or saves these files as they are. Hosts serve other types in different ways, or not at all. */
const AS_IT_IS = /\.(png|jpg|svg|json)$/;
/** What a build, an installation or a run leaves in a folder. */
const NOT_LISTED = /^(\..*|node_modules|dist|data|.*\.log)$/;
const README_BLOCK = /<!-- the README's first block in (\w+) -->/g;
const DEMO_PAGE = '---\nlayout: DemoPage\ntitle: Demo\nsidebar: false\n---\n';

const read = (path) => readFileSync(join(root, path), 'utf8');
const isFolder = (path) => statSync(join(root, path)).isDirectory();

/** Returns the path in the site's sources for a path of the repository. */
function placeOf(path) {
  const place = path.startsWith('docs/') ? path.slice('docs/'.length) : `repository/${path}`;
  if (isFolder(path)) return posix.join(place, 'index.md');
  if (path.endsWith('.md') || AS_IT_IS.test(path)) return place;
  return `${place}.source.html`;
}

export function writeSources(folder) {
  const write = (place, contents) => {
    mkdirSync(dirname(join(folder, place)), { recursive: true });
    writeFileSync(join(folder, place), contents);
  };
  // The loop also visits the paths that it adds.
  const paths = new Set(['docs/index.md', ...FOLDERS.flatMap(pagesIn)]);
  for (const path of paths) {
    const place = placeOf(path);
    if (place.endsWith('.md')) write(place, withPlaces(path, paths));
    else if (!AS_IT_IS.test(path)) write(`public/${place}`, sourcePage(path));
    else write(`public/${place}`, readFileSync(join(root, path)));
  }
  write('demo.md', DEMO_PAGE);
  write('public/icon.svg', read('demo/public/icon.svg'));
  const config = JSON.stringify(join(import.meta.dirname, 'config.mjs'));
  write('.vitepress/config.mjs', `export { default } from ${config};\n`);
  // The theme imports VitePress and Vue, which only this folder finds.
  cpSync(join(import.meta.dirname, 'theme'), join(folder, '.vitepress/theme'), { recursive: true });
}

/** Returns the Markdown of a page or a folder with links to places in the site, and adds their targets to `paths`. */
function withPlaces(path, paths) {
  const [text, from] = isFolder(path)
    ? [folderPage(path), path]
    : [read(path).replaceAll(README_BLOCK, readmeBlock), posix.dirname(path)];
  const links = new Set(linksOf(text));
  return text.replaceAll(/\]\(([^)\s#]+)(#[^)\s]*)?\)/g, (all, file, anchor = '') => {
    const target = posix.join(from, file).replace(/\/$/, '');
    // The check of the built site reports a link that stays.
    if (!links.has(file + anchor) || target.startsWith('..') || !existsSync(join(root, target)))
      return all;
    if (target === 'docs') return '](/index.md)';
    paths.add(target);
    return `](/${placeOf(target)}${anchor})`;
  });
}

/** The start page shows the README's commands and its tested example, instead of copies. */
function readmeBlock(mark, language) {
  const block = new RegExp(`^\`{3}${language}\\n[^]*?^\`{3}`, 'm').exec(read('README.md'));
  if (block === null) throw new Error(`The README has no block for ${mark}`);
  return block[0];
}

function folderPage(path) {
  const readme = `${path}/README.md`;
  const start = existsSync(join(root, readme)) ? `${read(readme)}\n## Files` : `# ${path}`;
  const files = [...filesIn(path)].map((file) => posix.relative(path, file));
  const items = files.filter((it) => it !== 'README.md').map((it) => `- [\`${it}\`](${it})`);
  return `${start}\n\n${items.join('\n')}\n`;
}

function* filesIn(path) {
  for (const name of readdirSync(join(root, path)).toSorted()) {
    if (NOT_LISTED.test(name)) continue;
    if (isFolder(`${path}/${name}`)) yield* filesIn(`${path}/${name}`);
    else yield `${path}/${name}`;
  }
}

/** A plain page, because each page of VitePress lengthens the build. */
const sourcePage = (path) => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>${escapeHtml(path)} | Odradek</title>
<main style="margin: 24px; font: 14px/1.5 ui-monospace, monospace; overflow-wrap: anywhere">
<h1 style="font-size: 18px">${escapeHtml(path)}</h1>
<pre style="font: inherit; white-space: pre-wrap">${escapeHtml(read(path))}</pre>
</main>
</html>
`;
