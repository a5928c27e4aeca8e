// Sets up the files of the `odradek` package. npm runs this script after `npm install` and after `npm pack`.
//
// - In a checkout, it makes the package's entry points re-export the source files, so that a program that imports the
//   package always runs the current code. `npm pack` replaces these entry points with a build, so the script restores
//   them afterwards.
// - When npm installs the package from a git URL, it builds the package.
import { relative } from 'node:path';
import { root } from '../tree.mjs';
import { referToSources } from './checkout.mjs';

const { INIT_CWD: typedIn = root, npm_command: command } = process.env;
const hasPacked = process.argv.includes('--after');
const packs = ['pack', 'publish'].includes(command) && !hasPacked;
// INIT_CWD is the folder in which the user ran npm.
const isCheckout = hasPacked || !relative(root, typedIn).startsWith('..');

// For `npm pack` and `npm publish`, `prepack` has already built the package.
if (!packs) {
  // In a checkout, the entry points of the package re-export the source files.
  if (isCheckout) referToSources();
  else await import('../package.mjs');
}
