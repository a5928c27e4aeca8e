// A plugin for Rolldown that makes bundles for browsers smaller.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './tree.mjs';

const ERROR_CODES = join(root, 'packages/protocol/src/error-codes.ts');
const ERROR_NAMES = join(root, 'packages/protocol/src/error-names.ts');

/**
 * Replaces each expression such as `ErrorCode.NONE` by its number, as TypeScript does for a `const enum`. Some code
 * needs the names of the errors. For this code, the bundle contains one list of all names.
 */
export function errorCodesAsNumbers() {
  const table = readFileSync(ERROR_CODES, 'utf8').matchAll(/^ {2}([A-Z_0-9]+): (-?\d+),$/gm);
  const codes = new Map([...table].map(([, name, code]) => [name, code]));
  const names = 'Object.keys(ErrorCode) as ErrorName[]';
  return {
    name: 'error-codes-as-numbers',
    transform(code, id) {
      if (!id.includes('/packages/') || !code.includes('ErrorCode')) return null;
      const folded = code.replaceAll(
        /(?<!typeof )\bErrorCode\.([A-Z_0-9]+)\b/g,
        (all, name) => codes.get(name) ?? all,
      );
      if (id !== ERROR_NAMES) return { code: folded, moduleType: 'ts' };
      if (!folded.includes(names)) throw new Error(`${id}: expected ${names} in this file`);
      const inOrder = `${JSON.stringify([...codes.keys()].join(' '))}.split(' ') as ErrorName[]`;
      return { code: folded.replace(names, inOrder), moduleType: 'ts' };
    },
  };
}
