import { expect, it } from 'vitest';
import { environmentUseIn } from './environment-use.ts';

it.each([
  'process.env[name]',
  'process.env[`ROLE_${name}`]',
  "process?.env?.['ROLE_' + name]",
  "process['env'][name]",
  'schema.parse(process.env)',
  'const env = process.env;',
  'const all = { ...process.env }',
  'const { A, ...others } = process.env',
  'const { [name]: value } = process.env',
  '/* settings */ parse(import.meta.env)',
  "import { argv, env } from 'node:process'; env[name]",
  "import { env as settings } from 'process'; parse({ ...settings })",
  "const { env } = require('node:process'); parse(env)",
  'const { env } = process; env[name]',
])('sees that %s may read variables that it does not name', (code) => {
  expect(environmentUseIn(code).isOpen).toBe(true);
});

it.each([
  'process.env.A ?? process.env?.B',
  'process.env["A"] + process.env[`B`]',
  'const { A = `${B}`, C: c } = process.env',
  "import { env } from 'node:process'; const { A } = env; env.B; other.env[name]",
  '// It reads process.env.\n/**\n * So does process.env[name].\n */',
  'function settingsOf(env) { return env[name]; }',
])('sees that %s reads no others from the environment', (code) => {
  expect(environmentUseIn(code).isOpen).toBe(false);
});
