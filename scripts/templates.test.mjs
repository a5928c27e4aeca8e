// Checks the templates in examples/ as far as that needs no build.
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Attempts } from '../examples/common/attempts.js';
import { DATA, LEFT_BEHIND, assemble } from '../packages/cli/src/commands/new/assemble.ts';
import { TEMPLATES } from '../packages/cli/src/commands/new/templates.ts';
import { root } from './tree.mjs';

const EXAMPLES = join(root, 'examples');
const RELATIVE = /(?:from|import|publicDir:) ?\(?'(\.[^']+\.\w+|\.[^']+public)'|\]\((\.\/[^)]+)\)/g;

const filesIn = (folder) =>
  readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => ![...LEFT_BEHIND, DATA].includes(name))
    .flatMap((it) => (it.isDirectory() ? filesIn(join(folder, it.name)) : join(folder, it.name)));

/** A template's scripts build these files. Their sources must exist instead. */
const SOURCE_OF = { '../dist/console.txt': './dev-console.js' };

const namedBy = (file) =>
  [...readFileSync(file, 'utf8').matchAll(RELATIVE)].map(([, path, link]) =>
    join(dirname(file), SOURCE_OF[path] ?? path ?? link),
  );

it('no file stands twice, and all that a template names is in the checkout', () => {
  const files = filesIn(EXAMPLES);
  const texts = files.map((file) => readFileSync(file, 'utf8'));
  const isRepeated = (text, at) => texts.indexOf(text) < at && text.trim().includes('\n');
  expect(files.filter((_, at) => isRepeated(texts[at], at))).toEqual([]);
  expect(files.flatMap(namedBy).filter((path) => !existsSync(path))).toEqual([]);
});

it.each([
  ['tracker', ['CMD ["node", "--import=tsx", "server/main.ts"]']],
  ['edge', []],
  ...Object.keys(TEMPLATES)
    .filter((name) => name !== 'tracker' && name !== 'edge')
    .map((name) => [name, ['CMD ["node", "server.js"]']]),
])('an app from %s names no file outside itself', (template, commands) => {
  const app = mkdtempSync(join(tmpdir(), 'odradek-template-'));
  onTestFinished(() => rmSync(app, { recursive: true }));
  assemble(EXAMPLES, template, app);
  const named = filesIn(app).flatMap(namedBy);
  expect(named.length).toBeGreaterThan(5);
  expect(named.filter((path) => !path.startsWith(app) || !existsSync(path))).toEqual([]);
  const all = filesIn(app).map((file) => readFileSync(file, 'utf8'));
  expect(all.filter((text) => text.includes('common/'))).toEqual([]);
  expect(all.flatMap((text) => text.match(/^CMD .*/m) ?? [])).toEqual(commands);
});

describe('attempts to sign in', () => {
  function failTenTimes(attempts, addressOf) {
    for (let at = 0; at < 10; at++) expect(attempts.judge(addressOf(at), false, 0)).toBe(0);
  }

  it('are refused until the minute ends, and a right password gives none back', () => {
    const attempts = new Attempts();
    failTenTimes(attempts, () => (attempts.judge('192.0.2.1', true, 0), '192.0.2.1'));
    const waits = [0, 59_500, 60_000].map((nowMs) => attempts.judge('192.0.2.1', true, nowMs));
    expect(waits).toEqual([60, 1, 0]);
  });

  it('count together for an IPv6 network, but not for IPv4 addresses in that form', () => {
    const attempts = new Attempts();
    failTenTimes(attempts, (at) => `2001:db8::${at}:0:0:1`);
    failTenTimes(attempts, () => '::ffff:192.0.2.1');
    const others = ['2001:0db8:0:0:a:b:c:d', '2001:db8:0:1::1', '::ffff:192.0.2.2'];
    expect(others.map((address) => attempts.judge(address, true, 0))).toEqual([60, 0, 0]);
  });

  it('are remembered for a limited number of clients', () => {
    const attempts = new Attempts();
    failTenTimes(attempts, () => 'first');
    for (let at = 0; at < 100_000; at++) attempts.judge(String(at), false, 0);
    expect(attempts.judge('first', true, 0)).toBe(0);
  });
});
