/**
 * Prints 30 paragraphs or list items of the given pages, for somebody who is new to the project to explain in other words.
 * Usage: node scripts/sample-paragraphs.mjs SEED PAGE...
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';

const COUNT = 30;
/** Shorter ones mostly introduce an example or a link. */
const WORDS_MIN = 15;

/**
 * @param {string} page
 * @returns {string[]} each paragraph, behind the name of its page and its heading
 */
function paragraphsOf(page) {
  const prose = readFileSync(page, 'utf8').replaceAll(/```[^]*?```|<!--[^]*?-->/g, '');
  const paragraphs = [];
  let heading = '';
  for (const block of prose.split(/\n\s*\n|\n(?=(?:-|\d+\.) )/)) {
    const words = block.trim().split(/\s+/);
    if (words[0].startsWith('#')) heading = words.slice(1).join(' ');
    else if (words[0] !== '|' && words.length >= WORDS_MIN)
      paragraphs.push(`${page}, "${heading}"\n${words.join(' ')}`);
  }
  return paragraphs;
}

const [seed, ...pages] = process.argv.slice(2);
if (pages.length === 0) throw new Error('Usage: node scripts/sample-paragraphs.mjs SEED PAGE...');
const ranked = pages
  .flatMap(paragraphsOf)
  .map((text) => ({
    text,
    rank: createHash('sha256')
      .update(seed + text)
      .digest('hex'),
  }))
  .sort((a, b) => a.rank.localeCompare(b.rank));
for (const [at, { text }] of ranked.slice(0, COUNT).entries())
  process.stdout.write(`${at + 1}. ${text}\n\n`);
