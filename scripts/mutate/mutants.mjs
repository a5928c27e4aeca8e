// Lets Stryker generate the mutants of all areas, draws some, and plants them behind switches.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from '../tree.mjs';
import { AREAS } from './areas.mjs';
import { FOLDER } from './scratch-copy.mjs';

/**
 * @typedef {object} Mutant
 * @property {string} name - stays the same while other code of the file changes
 * @property {string} id - the value of the switch that turns it on
 * @property {string} area
 * @property {string} file
 * @property {number} line
 * @property {string} original
 * @property {string} replacement
 */

/** It brings seventy packages, which only this script needs. So it is installed at the first use. */
const STRYKER = '@stryker-mutator/instrumenter';
const STRYKER_VERSION = '9.0.1';
/** Nearly all strings in this code are the texts of errors and warnings. */
const OPTIONS = { plugins: null, excludedMutations: ['StringLiteral'], ignorers: [] };
const SOURCES = 'packages/rooms/src';

/**
 * The draw takes the mutants with the lowest hashes of their names. So a change of the code replaces few of them.
 *
 * @param {string} seed
 * @param {number} countPerArea
 * @returns {Promise<{ mutants: Mutant[], files: Map<string, string>, possibleCount: number }>}
 */
export async function plantMutants(seed, countPerArea) {
  const instrumenter = await loadInstrumenter();
  const sources = Object.entries(AREAS).flatMap(([area, paths]) =>
    paths.flatMap(filesOf).map((name) => ({ area, name, content: read(name), mutate: true })),
  );
  const all = await instrumenter.instrument(sources, OPTIONS);
  const seen = new Map();
  const possible = all.mutants
    .filter(({ status }) => status !== 'Ignored')
    .map(({ fileName: file, location, replacement }) => {
      const { area, content } = sources.find(({ name }) => name === file);
      const original = textAt(content, location);
      const identity = [file, original, replacement].join('\n');
      seen.set(identity, (seen.get(identity) ?? 0) + 1);
      const name = `${basename(file, '.ts')}#${hashOf(`${identity}\n${seen.get(identity)}`)}`;
      return { name, area, file, location, line: location.start.line + 1, original, replacement };
    });
  const drawn = Object.keys(AREAS).flatMap((area) =>
    possible
      .filter((it) => it.area === area)
      .toSorted((a, b) => (hashOf(seed + a.name) < hashOf(seed + b.name) ? -1 : 1))
      .slice(0, countPerArea),
  );

  // Switches make the code slower, so only the drawn mutants get one.
  const rangesIn = (name) => drawn.filter(({ file }) => file === name).map((it) => it.location);
  const chosen = sources.map((source) => ({ ...source, mutate: rangesIn(source.name) }));
  const planted = await instrumenter.instrument(chosen, OPTIONS);
  const keyOf = (file, { location, replacement }) => JSON.stringify([file, location, replacement]);
  const ids = new Map(planted.mutants.map((it) => [keyOf(it.fileName, it), it.id]));
  return {
    mutants: drawn.map((it) => ({ ...it, id: ids.get(keyOf(it.file, it)) })),
    files: new Map(planted.files.map(({ name, content }) => [name, content])),
    possibleCount: possible.length,
  };
}

async function loadInstrumenter() {
  const prefix = join(FOLDER, `stryker-${STRYKER_VERSION}`);
  const entry = join(prefix, 'node_modules', STRYKER, 'dist/src/index.js');
  if (!existsSync(entry)) {
    mkdirSync(prefix, { recursive: true });
    const flags = ['--prefix', prefix, '--no-audit', '--no-fund', '--ignore-scripts'];
    execFileSync('npm', ['install', ...flags, `${STRYKER}@${STRYKER_VERSION}`], {
      stdio: 'inherit',
    });
  }
  const { Instrumenter } = await import(pathToFileURL(entry).href);
  return new Instrumenter({ debug() {}, info() {}, warn() {}, isDebugEnabled: () => false });
}

/** @type {(path: string) => string[]} */
function filesOf(path) {
  if (!path.endsWith('/')) return [`${SOURCES}/${path}`];
  return readdirSync(join(root, SOURCES, path))
    .filter((name) => /(?<!\.test)\.ts$/.test(name))
    .map((name) => `${SOURCES}/${path}${name}`);
}

/** @type {(content: string, location: Record<'start' | 'end', { line: number, column: number }>) => string} */
function textAt(content, { start, end }) {
  const lines = content.split('\n').slice(start.line, end.line + 1);
  lines.push(lines.pop().slice(0, end.column));
  return lines.join('\n').slice(start.column);
}

/** @type {(path: string) => string} */
const read = (path) => readFileSync(join(root, path), 'utf8');

/** @type {(text: string) => string} */
const hashOf = (text) => createHash('sha256').update(text).digest('hex').slice(0, 8);
