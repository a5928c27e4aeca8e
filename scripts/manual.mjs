// Finds the pages of the manual, their links and their headings, and counts their words.
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './tree.mjs';

export const FOLDERS = ['start', 'guides', 'operating', 'reference', 'internals'];

/** Returns the paths, from the repository's root, of the pages in a folder of the manual and below it. */
export const pagesIn = (folder) =>
  readdirSync(join(root, 'docs', folder), { recursive: true })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${folder}/${name.replaceAll('\\', '/')}`)
    .toSorted();

/** Also returns the pages that stand outside the five folders. */
export const manualPages = () => [
  ...readdirSync(root).filter((name) => name.endsWith('.md')),
  ...readdirSync(join(root, 'examples'))
    .map((name) => `examples/${name}/README.md`)
    .filter((page) => existsSync(join(root, page))),
  ...FOLDERS.flatMap(pagesIn),
];

/** Counts as `wc -w` does, so code counts too. */
export const wordsIn = (text) => text.match(/\S+/g)?.length ?? 0;

/** The marker is the first line of the page, or follows its title. */
const GENERATED_PAGE = /^(# .*\s+)?<!-- (Generated|Written) by /;
const GENERATED_BLOCK = /^<!-- (.+): written by [^]*?^<!-- (\1 end|end of \1) -->/gm;

export const withoutGenerated = (text) =>
  GENERATED_PAGE.test(text) ? '' : text.replaceAll(GENERATED_BLOCK, '');

/** Counts the words of all pages in docs/ that no script writes. */
export const handWrittenWords = () =>
  ['docs/index.md', ...FOLDERS.flatMap(pagesIn)]
    .map((page) => wordsIn(withoutGenerated(readFileSync(join(root, page), 'utf8'))))
    .reduce((sum, words) => sum + words, 0);

const withoutCode = (text) => text.replaceAll(/^ *```[^]*?^ *```/gm, '');

/** Returns the targets of the links that stay in the repository. */
export const linksOf = (text) =>
  [...withoutCode(text).matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g)].map(([, link]) => link);

/** Returns the anchor that GitHub gives to a heading. */
export const anchorOf = (heading) =>
  heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');

export function anchorsOf(text) {
  const anchors = new Set();
  for (const [, heading] of withoutCode(text).matchAll(/^#+ (.*)$/gm)) {
    const anchor = anchorOf(heading);
    let free = anchor;
    for (let repeat = 1; anchors.has(free); repeat += 1) free = `${anchor}-${repeat}`;
    anchors.add(free);
  }
  return anchors;
}
