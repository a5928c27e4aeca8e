// Under the name `ws`, Bun has an imitation without the limits that the broker sets, and Jest's jsdom finds a stub for
// browsers. Both get the library's file by its path. The plain `require` is for the bundlers of servers.
const byName = process.versions.bun === undefined ? require('ws') : {};

function byPath() {
  const load = process.getBuiltinModule('node:module').createRequire(__filename);
  return load(load.resolve('ws/package.json').replace(/package\.json$/, 'index.js'));
}

module.exports = byName.WebSocketServer === undefined ? byPath() : byName;
