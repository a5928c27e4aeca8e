// Makes the sidebar from the folders of the manual. A page's title is its first heading.
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { FOLDERS, pagesIn } from '../manual.mjs';
import { root } from '../tree.mjs';
import { escapeHtml } from './html.mjs';

/** These pages come first in their folder. The others follow in the order of their titles. */
const FIRST = {
  start: ['installation', 'tutorial', 'quick-start', 'demo', 'kafka'],
  guides: [
    'dividing-data',
    'rooms',
    'rooms-page',
    'rooms-hosts',
    'mutations',
    'queries',
    'search',
    'relations',
    'files',
    'files-page',
    'files-http',
    'recipes',
    'postgres',
    'postgres-mutations',
    'react',
    'yjs',
    'state',
    'rooms-servers',
    'changing-an-app',
    'debugging',
    'troubleshooting',
    'browser',
    'browser-brokers',
    'outbox',
    'mirrors',
    'client',
  ],
  operating: ['production', 'cluster', 'security'],
  reference: ['glossary', 'api', 'command', 'configuration', 'benchmarks'],
  internals: ['architecture'],
};
const OPEN = ['start', 'guides'];
const TITLES = { api: 'API by entry point', machines: 'State machines' };

const titleOfFolder = (name) => TITLES[name] ?? name[0].toUpperCase() + name.slice(1);

function itemOf(page) {
  const [, title = page] = /^# (.*)$/m.exec(readFileSync(join(root, page), 'utf8')) ?? [];
  return { text: escapeHtml(title.replaceAll('`', '')), link: page.slice('docs'.length) };
}

function groupOf(folder) {
  const first = (FIRST[folder] ?? []).map((name) => `/${folder}/${name}.md`);
  const rank = ({ link }) => (first.includes(link) ? first.indexOf(link) : first.length);
  const paths = pagesIn(folder).map((page) => posix.relative(`docs/${folder}`, page).split('/'));
  const pages = paths
    .filter((parts) => parts.length === 1)
    .map(([name]) => itemOf(`docs/${folder}/${name}`))
    .toSorted((a, b) => rank(a) - rank(b) || a.text.localeCompare(b.text, 'en'));
  const below = new Set(paths.filter((parts) => parts.length > 1).map(([name]) => name));
  return {
    text: titleOfFolder(posix.basename(folder)),
    collapsed: !OPEN.includes(folder),
    items: [...pages, ...[...below].map((name) => groupOf(`${folder}/${name}`))],
  };
}

export const sidebar = () => FOLDERS.map(groupOf);
