// jose is an ES module. Node can `require` one, but Jest's own `require` cannot. Jest also replaces `process`.
function withNodesRequire() {
  const outsideJest = require('node:vm').runInThisContext('process');
  return outsideJest.getBuiltinModule('node:module').createRequire(__filename)('jose');
}

module.exports = process.env.JEST_WORKER_ID === undefined ? require('jose') : withNodesRequire();
