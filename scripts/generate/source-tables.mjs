// Prints the tables of the manual whose rows are declarations in the source: packages, features, headers and limits.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseSync } from 'rolldown/utils';
import { PACKAGES } from '../imports/table.mjs';
import { packageFolders, root } from '../tree.mjs';
import { commentsByEnd, textOfComment } from './doc-comments.mjs';
import { loadSources } from './load.mjs';
import { code, table } from './markdown.mjs';

const FEATURES = 'packages/broker/src/features/table.ts';
const ROOM_KEYS = 'packages/rooms/src/records/keys.ts';
const ROOM_LIMITS = 'packages/rooms/src/app/limits.ts';

/** The headers that tell a Kafka program something. The others are the servers' own business, or never reach the log. */
const HEADERS = [
  'AUTHOR_HEADER',
  'WRITE_HEADER',
  'MARK_HEADER',
  'MORE_HEADER',
  'ANEW_HEADER',
  'RESULT_HEADER',
  'TABLE_HEADER',
  'SOURCE_HEADER',
  'RESTORED_HEADER',
  'FIRST_OFFSET_HEADER',
  'STREAM_HEADER',
  'PRODUCER_HEADER',
];

/** @returns {Promise<Record<'packages' | 'features' | 'headers' | 'limits', string>>} */
export async function sourceTables() {
  const [features, keys, limits] = await loadSources([FEATURES, ROOM_KEYS, ROOM_LIMITS]);
  return {
    packages: packageTable(),
    features: featureTable(features.FEATURES),
    headers: headerTable(keys),
    limits: limitTable(limits.limitsOf(), limits.MAXIMA),
  };
}

/**
 * Lists the packages in the order of the table of imports.
 *
 * @returns {string}
 */
function packageTable() {
  const order = Object.keys(PACKAGES);
  const rows = packageFolders()
    .map((folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')))
    .map(({ name, description }) => ({ name: name.replace('@odradek/', ''), description }))
    .toSorted((a, b) => order.indexOf(a.name) - order.indexOf(b.name))
    .map(({ name, description }) => [code(name), description]);
  return table(['package', 'contents'], rows);
}

/**
 * @param {{ name: string, level: number, what: string }[]} features
 * @returns {string}
 */
const featureTable = (features) =>
  table(
    ['feature', 'level', 'for'],
    features.map(({ name, level, what }) => [code(name), level, what]),
  );

/**
 * @param {Record<string, string>} constants
 * @returns {string}
 */
function headerTable(constants) {
  const comments = commentsIn(ROOM_KEYS);
  const rows = HEADERS.map((name) => {
    if (!comments.has(name)) throw new Error(`${ROOM_KEYS} has no ${name} with a doc comment`);
    return [code(constants[name]), comments.get(name)];
  });
  return table(['header', 'meaning'], rows);
}

/**
 * @param {{ user: Record<string, number>, connection: Record<string, number> }} defaults
 * @param {Record<string, number>} maxima
 * @returns {string}
 */
function limitTable({ user, connection, ...ofApp }, maxima) {
  const comments = commentsIn(ROOM_LIMITS);
  const rowsOf = (/** @type {Record<string, number>[]} */ ...columns) =>
    Object.keys(columns[0]).map((name) => [
      code(name),
      ...columns.map((column) => amount(name, column[name])),
      comments.get(name) ?? '',
    ]);
  return [
    table(['limit', 'for each `user`', 'for each `connection`', ''], rowsOf(user, connection)),
    table(['limit', 'default', 'at most', ''], rowsOf(ofApp, maxima)),
  ].join('\n\n');
}

/**
 * @param {string} name
 * @param {number | undefined} value
 * @returns {string}
 */
function amount(name, value) {
  if (value === undefined) return '';
  if (value === Infinity) return 'no limit';
  if (!name.endsWith('Bytes')) return value.toLocaleString('en');
  return value >= 2 ** 20 ? `${value / 2 ** 20} MiB` : `${value / 2 ** 10} KiB`;
}

/**
 * Returns the doc comments of a file's exported constants and readonly properties by their names, each as one line.
 *
 * @param {string} path
 * @returns {Map<string, string>}
 */
function commentsIn(path) {
  const source = readFileSync(join(root, path), 'utf8');
  const byName = new Map();
  for (const [at, comment] of commentsByEnd(source, parseSync(path, source).comments)) {
    const name = /^(?:export const|readonly) (\w+)/.exec(source.slice(at))?.[1];
    if (name !== undefined) byName.set(name, textOfComment(comment).replaceAll(/\s+/g, ' '));
  }
  return byName;
}
