import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { codeDigest } from './code-digest.ts';

const PROJECT = {
  'package-lock.json': '{}',
  'server/package.json': '{}',
  'server/app.js': "import roles from './roles.json' with { type: 'json' };",
  'server/roles.json': '["admin"]',
  'shared/may-read.ts': 'export const mayRead = () => true;',
  'node_modules/tool/main.js': '',
};

async function digestWith(changes: object, args = ['server/app.js']): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), 'odradek-code-'));
  onTestFinished(() => rm(root, { recursive: true }));
  for (const [name, text] of Object.entries({ ...PROJECT, ...changes })) {
    await mkdir(dirname(join(root, name)), { recursive: true });
    await writeFile(join(root, name), text);
  }
  return codeDigest(args, root);
}

it.each(['shared/may-read.ts', 'server/roles.json', 'package-lock.json', '.output/chunk.mjs'])(
  'changes with %s',
  async (name) => {
    expect(await digestWith({ [name]: 'changed' })).not.toBe(await digestWith({}));
  },
);

it('does not depend on the place of the project, its data, or the way it is started', async () => {
  const digest = await digestWith({});
  expect(await digestWith({ 'data/meta.json': '1', 'server/out.log': '1' })).toBe(digest);
  expect(await digestWith({}, ['node_modules/tool/main.js', '--app=server/app.js'])).toBe(digest);
  expect(await digestWith({}, ['node_modules/tool/main.js', 'start'])).toBe(digest);
});
