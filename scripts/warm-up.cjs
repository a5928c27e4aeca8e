// Creates a V8 code cache for the bundled `odradek` command, so that the command starts faster. Within its own process,
// the script does what a new user typically does: it starts a broker, sends a record and reads it back. Then it saves
// the code that V8 has compiled.
//
// build.mjs runs this script as: warm-up.cjs BUNDLE FINAL_PATH CACHE
//
// BUNDLE is the bundle's current path, and FINAL_PATH is where it will be moved. CACHE is the output file, which is
// left unchanged if it already exists and V8 accepts it.
//
// Stdin must contain the line "warm". The script sends this line as the record.
'use strict';
const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { dirname } = require('node:path');
const { setFlagsFromString } = require('node:v8');
const vm = require('node:vm');

const [, , bundle, file, cacheFile] = process.argv;
const cachedData = existsSync(cacheFile) ? readFileSync(cacheFile) : undefined;
const script = new vm.Script(
  `(function (exports, require, module, __filename, __dirname) {${readFileSync(bundle, 'latin1')}\n})`,
  {
    filename: file,
    cachedData,
    importModuleDynamically: vm.constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
  },
);
if (script.cachedDataRejected === false) process.exit(0);
const main = script.runInThisContext();

/** All output to stdout so far. */
let printed = '';
process.stdout.write = (chunk, ...rest) => {
  printed += chunk;
  rest.find((argument) => typeof argument === 'function')?.();
  return true;
};

/** Commands call process.exit. Only the warm-up may end this process. */
const exit = process.exit.bind(process);
process.exit = () => {};

/** Evaluates the main function of the bundle again, as a new process would. */
function odradek(...args) {
  process.argv = [process.execPath, file, ...args];
  const module = { exports: {} };
  main(module.exports, createRequire(file), module, file, dirname(file));
}

async function until(pattern) {
  for (;;) {
    const found = pattern.exec(printed);
    if (found !== null) return found;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

async function warmUp() {
  odradek('up', '--memory', '--port', '0', '--http-port', '0', '--quiet', '--json');
  const [, address] = await until(/"kafka":"([^"]+)"/);
  odradek('produce', 'warm-up', '--json', '--brokers', address);
  await until(/"offset":0,"records":1/);
  odradek('tail', 'warm-up', '--exit', '--brokers', address);
  await until(/^warm$/m);
  // V8 accepts a cache only if V8 has the same flags as when the cache was created. The running broker has changed the
  // flag --heap-growing-percent (heap-growth.ts), so the script restores the default value.
  setFlagsFromString('--heap-growing-percent=0');
  writeFileSync(cacheFile, script.createCachedData());
  exit(0);
}

warmUp().catch((error) => {
  process.stderr.write(`${error.stack}\n`);
  exit(1);
});
