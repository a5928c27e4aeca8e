import { SourceMap } from 'node:module';
import { runInNewContext } from 'node:vm';
import { decode } from '@jridgewell/sourcemap-codec';
import { transformSync } from 'esbuild';
import { expect, it } from 'vitest';
import { withMap } from './package/source-map.mjs';

const SOURCE = `globalThis.failures = {
  plain: 'text',
  called: (it) => [
    'text',
    it(),
  ],
  read: (it) => ({
    plain: true,
    value: it.value,
  }),
  destructured(it) {
    const first = String(it);
    const {
      value,
    } = it;
    return [first, value, first];
  },
};`;
const built = transformSync(SOURCE, { minify: true, sourcemap: true, sourcefile: 'a.js' });
const [{ contents }] = withMap('a.js', built.code, built.map);

it.each([
  ['called', 'it(),'],
  ['read', 'value: it.value,'],
  ['destructured', 'const {'],
])('finds the line where a missing value is %s', (name, line) => {
  const stack = runInNewContext(
    `${built.code}try { failures.${name}(); } catch (error) { error.stack; }`,
  );
  const column = Number(/:1:(\d+)/.exec(stack)[1]);
  const { originalLine } = new SourceMap(JSON.parse(contents)).findEntry(0, column - 1);
  expect(SOURCE.split('\n')[originalLine].trim()).toBe(line);
});

it('has no position for a line with only a constant', () => {
  const lines = decode(JSON.parse(contents).mappings)[0].map((it) => SOURCE.split('\n')[it[2]]);
  expect(lines.filter((line) => /plain|text/.test(line))).toEqual([]);
});
