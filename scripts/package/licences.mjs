// Collects the licences of the libraries that are bundled into Odradek's npm package. The licences must accompany every
// copy of the bundled code.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../tree.mjs';

const PACKAGE = /node_modules\/((?:@[\w.-]+\/)?[\w.-]+)\//;
const LICENCE = /^(licen[cs]e|copying)/i;

/** `inputs` has the paths of all sources in the bundle. */
export function licencesOf(inputs) {
  const names = new Set(inputs.map((path) => PACKAGE.exec(path)?.[1]).filter(Boolean));
  return [...names]
    .sort()
    .map(licenceOf)
    .join(`\n${'-'.repeat(80)}\n\n`);
}

function licenceOf(name) {
  const folder = join(root, 'node_modules', name);
  const { version, license, author } = JSON.parse(
    readFileSync(join(folder, 'package.json'), 'utf8'),
  );
  const files = readdirSync(folder).filter((file) => LICENCE.test(file));
  const by = typeof author === 'object' ? author.name : author;
  const texts =
    files.length === 0
      ? [`${license}${by === undefined ? '' : `, by ${by}`}\n`]
      : files.map((file) => readFileSync(join(folder, file), 'utf8'));
  return `${name} ${version}\n\n${texts.join('\n')}`;
}
