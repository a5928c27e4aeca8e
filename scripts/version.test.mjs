import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ODRADEK_VERSION } from '../packages/protocol/src/version.ts';
import { root } from './tree.mjs';

const folders = ['.', ...readdirSync(join(root, 'packages')).map((name) => `packages/${name}`)];

it.each(folders)('%s/package.json has the version that brokers and clients report', (folder) => {
  const { version } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
  expect(version).toBe(ODRADEK_VERSION);
});
