import { expect, it } from 'vitest';
import { NamedVariables } from './named-variables.ts';

function foundIn(code: string, names: readonly string[]): string[] {
  const variables = new NamedVariables(Object.fromEntries(names.map((name) => [name, '1'])));
  variables.search(code);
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

it('finds a name in small letters only behind `env`', () => {
  const code = 'const name = process.env.flag ?? env["mode"]';
  expect(foundIn(code, ['name', 'flag', 'mode'])).toEqual(['flag', 'mode']);
  expect(foundIn(code, [])).toEqual([]);
});

it('leaves out what differs from server to server, unless it is about rights', () => {
  const own = 'PORT HOST HOSTNAME MY_POD_NAME NODE_ID PRIVATE_IP DATA_DIR ODRADEK_ALLOW pm_id';
  const shared = ['ADMIN_IP', 'ALLOWED_HOST', 'SUPPORT', 'NODE_ENV', 'DATABASE_URL'];
  const names = [...own.split(' '), ...shared];
  expect(foundIn(names.map((name) => `process.env.${name}`).join(), names)).toEqual(shared);
});
