#!/usr/bin/env node
// Launches the `odradek` command. The build bundles the command into a single file and creates a V8 code cache for it.
// Without the cache, compiling the bundle would take half of the time from launch to first output. This launcher is
// CommonJS because `vm.Script`, which takes that cache, runs no ES modules.
'use strict';
const { readFileSync } = require('node:fs');
const { join } = require('node:path');
const vm = require('node:vm');

const dist = join(__dirname, '..', 'dist');
const file = join(dist, 'odradek.cjs');

function read(path, encoding) {
  try {
    return readFileSync(path, encoding);
  } catch (error) {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  }
}

// Reads the bundle (odradek.cjs) as Latin-1, because Latin-1 needs no decoding. UTF-8 would give the same text, because
// the bundle contains only ASCII characters.
const source = read(file, 'latin1');
if (source === undefined) {
  process.stderr.write('odradek is not built yet. Run: npm run build\n');
  process.exit(1);
}
const script = new vm.Script(
  `(function (exports, require, module, __filename, __dirname) {${source}\n})`,
  {
    filename: file,
    // If there is no cache for this version of Node, or if V8 rejects it, the bundle is compiled as usual.
    cachedData: read(join(dist, `odradek-${process.version}-${process.arch}.cache`)),
    importModuleDynamically: vm.constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
  },
);
script.runInThisContext()(exports, require, module, file, dist);
