// Builds the replacements for Node's modules and globals with which KafkaJS runs in a page. `kafkajsPageBundle` gives
// their paths to the application's bundler.
import { transformSync } from 'esbuild';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../tree.mjs';

const source = (name) => readFileSync(join(root, 'packages/web/src/kafkajs', name), 'utf8');
/** `PageBuffer` must be the class of `odradek/kafkajs-socket`, because KafkaJS checks its data with `Buffer.isBuffer`. */
const linked = (code) =>
  code
    .replace('./buffer.ts', '../page/kafkajs-buffer.js')
    .replace('./node-modules.ts', './node-modules.js');

/** Returns the files for dist/lib/kafkajs, with names and contents. */
export const kafkajsReplacements = () => [
  ...['node-assert.cjs', 'node-events.cjs'].map((name) => ({
    name,
    contents: linked(source(name)),
  })),
  ...['node-globals', 'node-modules'].map((name) => ({
    name: `${name}.js`,
    contents: linked(transformSync(source(`${name}.ts`), { loader: 'ts', target: 'es2022' }).code),
  })),
];
