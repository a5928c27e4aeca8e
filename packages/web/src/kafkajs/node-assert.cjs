// Replaces Node's module `assert` when KafkaJS is bundled for a web page. KafkaJS uses the result of
// `require('assert')` as a function, so this module exports a function.
module.exports = (value, message = 'assertion failed') => {
  if (!value) throw new Error(message);
};
