// Loads the command's files with V8's code cache, for versions of Node that have no compile cache of their own.
//
// The cache is in node_modules/.cache, so only those can change it who can also change the package. It has one file for
// each file of the package. A broker writes it when it has stopped cleanly: by then V8 has compiled what a broker needs,
// and no client waits. The cache only saves time, so every failure to read or write it is ignored.
'use strict';
const fs = require('node:fs');
const { basename, dirname, join } = require('node:path');
const { Script } = require('node:vm');
const { crc32 } = require('node:zlib');

const LIBRARY = join(__dirname, '../lib/node');
const MODULES = join(__dirname, '../../..');
const CACHES = [
  join(MODULES, '.cache'),
  join(MODULES, '.cache/odradek'),
  join(MODULES, '.cache/odradek', `${process.version}-${process.arch}`),
];
const FOLDER = CACHES.at(-1);
const CHUNK = /^\.\/[\w.-]+\.cjs$/;
/**
 * V8 checks only the length of the source, and not its own data. So a file begins with a CRC-32 of both. It is padded,
 * because V8 copies data that is not aligned.
 */
const CHECKSUM_BYTES = 8;
/** A file is replaced when a later broker has compiled this much more code. */
const GROWTH = 1.1;
const SCRATCH_BYTES = 1024 * 1024;
const WRITABLE_BY_ALL = 0o002;
const WRITABLE_BY_OTHERS = 0o022;

/** The loaded files by name: `{ module, script, sourceChecksum, cachedBytes }`. */
const loaded = new Map();

exports.runCommand = () => {
  if (!isWanted()) return void require('../lib/node/command.cjs');
  process.once('exit', (code) => code === 0 && store());
  load('command.cjs');
};

const isWanted = () =>
  !process.env.NODE_DISABLE_COMPILE_CACHE &&
  // Node knows the source maps only of files that it loads itself.
  !process.sourceMapsEnabled &&
  process.versions.bun === undefined &&
  process.versions.deno === undefined &&
  basename(MODULES) === 'node_modules';

function load(name) {
  if (loaded.has(name)) return loaded.get(name).module.exports;
  const filename = join(LIBRARY, name);
  const source = withFile(filename, contentsOf);
  const sourceChecksum = crc32(source);
  const text = `(function (exports, require, module, __filename, __dirname) {${source.toString()}\n})`;
  const cachedData = read(name, sourceChecksum);
  const script = new Script(text, { filename, cachedData });
  const module = { exports: {} };
  const cachedBytes = script.cachedDataRejected === false ? cachedData.length : 0;
  loaded.set(name, { module, script, sourceChecksum, cachedBytes });
  try {
    script.runInThisContext()(module.exports, requireInChunk, module, filename, LIBRARY);
  } catch (error) {
    loaded.delete(name);
    throw error;
  }
  return module.exports;
}

const requireInChunk = (id) => (CHUNK.test(id) ? load(id.slice(2)) : require(id));

/** Ignores a file that is damaged, outdated or writable by other users. */
function read(name, sourceChecksum) {
  try {
    return withFile(join(FOLDER, name), (file, stats) => {
      if (!stats.isFile() || !isTrusted(stats, WRITABLE_BY_OTHERS)) return undefined;
      const bytes = contentsOf(file, stats);
      const data = bytes.subarray(CHECKSUM_BYTES);
      return bytes.readUInt32LE() === crc32(data, sourceChecksum) ? data : undefined;
    });
  } catch {
    return undefined;
  }
}

function withFile(path, use) {
  const file = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
  try {
    return use(file, fs.fstatSync(file));
  } finally {
    fs.closeSync(file);
  }
}

let scratch;

/** The result is valid until the next call. A buffer for each file would stay in the memory of an idle broker. */
function contentsOf(file, { size }) {
  let buffer = scratch?.deref();
  if (buffer === undefined || buffer.length < size) {
    buffer = Buffer.allocUnsafeSlow(Math.max(size, SCRATCH_BYTES));
    scratch = new WeakRef(buffer);
  }
  let length = 0;
  for (let got = -1; got !== 0 && length < size; length += got)
    got = fs.readSync(file, buffer, length, size - length, length);
  return buffer.subarray(0, length);
}

let ownerOfPackage;

/** Only this user and the owner of the package may provide code. Windows has neither these ids nor these modes. */
function isTrusted({ uid, mode }, forbiddenMode) {
  if (process.geteuid === undefined) return true;
  if ((mode & forbiddenMode) !== 0) return false;
  return uid === process.geteuid() || uid === (ownerOfPackage ??= fs.statSync(__filename).uid);
}

function store() {
  try {
    // Root must not leave folders in a user's project which that user cannot delete.
    if (process.geteuid !== undefined && fs.statSync(MODULES).uid !== process.geteuid()) return;
    for (const folder of CACHES) {
      fs.mkdirSync(folder, { recursive: true, mode: 0o755 });
      if (!isTrusted(fs.lstatSync(folder), WRITABLE_BY_ALL)) return;
    }
    // Removes the files of other versions of the package, and those of writes that did not end.
    const current = new Set(fs.readdirSync(LIBRARY));
    for (const name of fs.readdirSync(FOLDER))
      if (!current.has(name)) fs.rmSync(join(FOLDER, name), { force: true });
    for (const [name, { script, sourceChecksum, cachedBytes }] of loaded) {
      const data = script.createCachedData();
      if (data.length > cachedBytes * GROWTH) write(join(FOLDER, name), data, sourceChecksum);
    }
  } catch {
    // For example, the disk is read-only or full.
  }
}

/** Needs no flush, because the checksum reveals a file that a power failure has damaged. */
function write(path, data, sourceChecksum) {
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(crc32(data, sourceChecksum));
  const temporary = join(dirname(path), `${process.pid}.partial`);
  fs.writeFileSync(temporary, Buffer.concat([checksum, data]), { flag: 'wx', mode: 0o644 });
  fs.renameSync(temporary, path);
}
