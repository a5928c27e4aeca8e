// Fails if the broker accepts a configuration key that is never read in the source code. Keys that are deliberately
// accepted without effect are exempt: their declarations are marked with `noEffect`.
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { loadSources } from './generate/load.mjs';
import { filesBelow, packageFolders, root } from './tree.mjs';

const TABLES = [
  'packages/broker/src/config/keys/',
  'packages/broker/src/config/topic-keys.ts',
  'packages/broker/src/config/group-keys.ts',
  'packages/broker/src/config/unsupported-keys.ts',
];

const [{ brokerKeys, topicKeys, groupConfigKeys }] = await loadSources([
  'packages/broker/src/config/index.ts',
]);
const text = packageFolders()
  .flatMap((folder) => [...filesBelow(join(folder, 'src'))])
  .filter(
    (path) =>
      path.endsWith('.ts') &&
      !path.endsWith('.test.ts') &&
      !/[\\/]parts[\\/].*keys\.ts$/.test(path) &&
      !TABLES.some((table) => relative(root, path).startsWith(table)),
  )
  .map((path) => readFileSync(path, 'utf8'))
  .join('\n');
const isNamed = (name) => text.includes(`'${name}'`) || text.includes(`.${name}`);

const read = new Set(Object.keys(brokerKeys).filter((name) => isNamed(name)));
const readTopicKeys = Object.keys(topicKeys).filter((name) => isNamed(name));
// Code that reads a topic's key also reads the broker's key, which is the default of the topic's key. Code that reads a
// key also reads its fallbacks.
for (const name of readTopicKeys)
  if (topicKeys[name].synonym !== undefined) read.add(topicKeys[name].synonym);
const readGroupKeys = Object.keys(groupConfigKeys).filter((name) => isNamed(name));
for (const name of readGroupKeys) {
  const { synonym, bounds } = groupConfigKeys[name];
  for (const key of [synonym, ...(bounds ?? [])]) if (key !== undefined) read.add(key);
}
for (const name of [...read])
  for (const fallback of brokerKeys[name].fallbacks) read.add(fallback.key);

const hasEffect = (key) => key.noEffect === undefined;
const unread = [
  ...Object.keys(brokerKeys).filter((name) => hasEffect(brokerKeys[name]) && !read.has(name)),
  ...Object.keys(topicKeys).filter(
    (name) => hasEffect(topicKeys[name].key) && !readTopicKeys.includes(name),
  ),
  ...Object.keys(groupConfigKeys).filter((name) => !readGroupKeys.includes(name)),
];
if (unread.length > 0) {
  process.stderr.write(
    `no source reads these configuration keys:\n${unread.map((name) => `  ${name}`).join('\n')}\nimplement them, or move them to unsupported-keys.ts or without-effect.ts\n`,
  );
  process.exit(1);
}
