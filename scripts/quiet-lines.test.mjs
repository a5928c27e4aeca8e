import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { withQuietLines } from './package/quiet-lines.mjs';

const LONG = `var filler=${'1+'.repeat(200)}1;`;

it.each([
  ['at the end of the file', `${LONG}throw Error("a\\nb")`],
  ['in a template', `${LONG}throw Error(\`a\nb\`)`],
  ['in a template behind an expression', `${LONG}throw Error(\`\${"a"}\nb\`)`],
])('Node does not print a long line that ends %s', (_, code) => {
  const errorOf = (input) => spawnSync(process.execPath, { input, encoding: 'utf8' }).stderr;
  expect(errorOf(code)).toContain('filler');
  const quiet = errorOf(withQuietLines(code));
  expect(quiet).toContain('Error: a\nb\n');
  expect(quiet).not.toContain('filler');
});
