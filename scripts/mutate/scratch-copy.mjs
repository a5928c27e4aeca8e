// Keeps a copy of the checkout in .cache/mutate, so that no bug is ever written into the checkout itself.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readdirSync } from 'node:fs';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { filesBelow, root } from '../tree.mjs';

export const FOLDER = join(root, '.cache/mutate');
export const COPY = join(FOLDER, 'checkout');

/**
 * Writes only the files that have changed, so that the tests compile only those again.
 *
 * @param {Map<string, string>} replaced - the text of some files, by their path in the checkout
 * @returns {void}
 */
export function copyCheckout(replaced) {
  const listing = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const paths = execFileSync('git', listing, { cwd: root, encoding: 'utf8' })
    .split('\0')
    .filter((path) => path !== '' && existsSync(join(root, path)));
  for (const path of paths) {
    const content = Buffer.from(replaced.get(path) ?? readFileSync(join(root, path)));
    const target = join(COPY, path);
    if (existsSync(target) && content.equals(readFileSync(target))) continue;
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, content);
  }
  for (const path of filesBelow(join(COPY, 'packages')))
    if (!existsSync(join(root, relative(COPY, path)))) rmSync(path);

  // Node finds the libraries further up, in the checkout. Our own packages must be those of the copy.
  const links = join(COPY, 'node_modules/@odradek');
  rmSync(links, { recursive: true, force: true });
  mkdirSync(links, { recursive: true });
  for (const name of readdirSync(join(COPY, 'packages')))
    symlinkSync(join(COPY, 'packages', name), join(links, name), 'junction');
}
