// Finds the pages of the manual, their links and their headings.
import { existsSync, readdirSync } from 'node:fs';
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
