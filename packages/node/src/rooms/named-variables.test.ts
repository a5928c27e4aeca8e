import { expect, it } from 'vitest';
import { NamedVariables } from './named-variables.ts';

function foundIn(code: string, names: readonly string[]): string[] {
  const variables = new NamedVariables(Object.fromEntries(names.map((name) => [name, '1'])));
  variables.search(code, 'app.js');
  return Object.keys(variables.found);
}

it.each([
  'process.env.ADMINS',
  "process.env['ADMINS']",
  'const { ADMINS = "" } = process.env',
  'z.object({ ADMINS: z.string() }).parse(process.env)',
])('finds the variable in %s', (code) => {
  expect(foundIn(code, ['ADMIN', 'ADMINS', 'OTHER', 'A(B', '_'])).toEqual(['ADMINS']);
});

it.each([
  'process.env[`ROLE_${name}`]',
  "read('ROLE_' + name)",
  "Object.keys(process.env).filter((it) => it.startsWith('ROLE_'))",
  'names.filter((it) => /^ROLE_\\w+/.test(it))',
  'process.env[`${kind}_EDITORS`]',
  "process.env[kind + '_EDITORS']",
])('finds the variable whose name is put together in %s', (code) => {
  const names = ['ROLE_EDITORS', 'ROLES', 'MY_ROLE_X', 'EDITORS', 'ROLE_PORT', 'POD_EDITORS'];
  expect(foundIn(code, names)).toEqual(['ROLE_EDITORS']);
});

it('takes neither a part of a whole name, nor an end in a file that computes no name', () => {
  const names = ['ROLE_READERS', 'OTHER_EDITORS'];
  expect(foundIn('process.env[name] ?? ROLE_EDITORS', names)).toEqual([]);
  expect(foundIn("process.env.A + '_EDITORS'", names)).toEqual([]);
});

it('finds a name in small letters only where it is taken from `env`', () => {
  const code = 'const name = process.env.flag ?? env["mode"]; const { tier } = process.env';
  expect(foundIn(code, ['name', 'flag', 'mode', 'tier'])).toEqual(['flag', 'mode', 'tier']);
  expect(foundIn(code, [])).toEqual([]);
});

it('leaves out what differs from server to server, unless it is about rights', () => {
  const own = 'PORT HOST HOSTNAME MY_POD_NAME NODE_ID PRIVATE_IP DATA_DIR ODRADEK_ALLOW pm_id';
  const shared = ['ADMIN_IP', 'ALLOWED_HOST', 'SUPPORT', 'NODE_ENV', 'DATABASE_URL'];
  const names = [...own.split(' '), ...shared];
  expect(foundIn(names.map((name) => `process.env.${name}`).join(), names)).toEqual(shared);
});
