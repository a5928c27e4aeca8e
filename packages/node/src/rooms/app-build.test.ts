import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readProject, unnamedBuild } from './app-build.ts';

const ENVIRONMENT = { ROLE_EDITORS: 'ann', ROLE_PORT: '80', SHOP_OWNERS: 'bob', OTHER: 'cy' };

async function startWith(code: string) {
  const root = await mkdtemp(join(tmpdir(), 'odradek-code-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await writeFile(join(root, 'package-lock.json'), '{}');
  await writeFile(join(root, 'names.json'), '{ "owners": "SHOP_OWNERS" }');
  await writeFile(join(root, 'app.js'), code);
  const warn = vi.fn<(message: string, fields?: object) => void>();
  const { variables } = await unnamedBuild(readProject(['app.js'], root, ENVIRONMENT), { warn });
  return { variables, warnings: warn.mock.calls };
}

it('counts the variables that computed names may mean, and warns once that there may be more', async () => {
  const code = "process.env[require('./names.json').owners] + process.env[`ROLE_${role}`]";
  expect(await startWith(code)).toEqual({
    variables: { ROLE_EDITORS: 'ann', SHOP_OWNERS: 'bob' },
    warnings: [[expect.stringContaining('set odradek.rooms.peers.release'), { files: 'app.js' }]],
  });
});

it('does not warn if the code names all its variables', async () => {
  expect(await startWith('process.env.ROLE_EDITORS')).toEqual({
    variables: { ROLE_EDITORS: 'ann' },
    warnings: [],
  });
});
