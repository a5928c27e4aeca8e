/** Finds a library with SQLite. */
import { createRequire } from 'node:module';
import { messageOf } from '@odradek/ports/errors';
import { openerOf, type NativeClass, type Opener } from './connection.ts';

export interface Driver {
  readonly open: Opener;
  /** What another thread must require to get the same library. Undefined if that is unknown. */
  readonly library: string | undefined;
}

/** Bun and Deno only imitate `node:sqlite`. */
const isBuiltInDependable = (): boolean => !process.versions['bun'] && !process.versions['deno'];

export function loadDriver(): Driver {
  const reasons: string[] = [];
  for (const load of isBuiltInDependable() ? [loadBuiltIn, loadLibsql] : [loadLibsql, loadBuiltIn])
    try {
      return load();
    } catch (error) {
      reasons.push(messageOf(error).split('\n')[0]!);
    }
  throw new Error(reasons.join('; '));
}

declare const __webpack_require__: unknown;
declare const __non_webpack_require__: NodeJS.Require;

function requireLibsql(): NativeClass {
  try {
    return createRequire(import.meta.url)('libsql');
  } catch (error) {
    // Next.js finds and ships only what a plain `require` names, but webpack alone would fail on the native files.
    // Within `try`, bundlers accept that the package is missing.
    try {
      return typeof __webpack_require__ === 'function'
        ? __non_webpack_require__('libsql')
        : require('libsql');
    } catch {
      throw error;
    }
  }
}

function loadLibsql(): Driver {
  const Libsql = requireLibsql();
  // Bundlers rewrite `require.resolve`, but the cache of modules knows where the library came from.
  const { cache } = createRequire(process.execPath);
  const library = Object.keys(cache).find((path) => cache[path]?.exports === Libsql);
  return { open: openerOf(Libsql, 'array'), library };
}

function loadBuiltIn(): Driver {
  const sqlite = process.getBuiltinModule('node:sqlite') as
    | { readonly DatabaseSync: NativeClass }
    | undefined;
  if (sqlite === undefined) throw new Error('this runtime has no node:sqlite');
  return { open: openerOf(sqlite.DatabaseSync, 'arguments'), library: 'node:sqlite' };
}
