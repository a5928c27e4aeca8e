/** `npm run message-path` lists the functions that a message passes in the built package, and prints the counts. */
import { countPath } from './count.ts';

const { path, calls, objectsPerPage } = await countPath();
const print = (line: string): boolean => process.stdout.write(`${line}\n`);
for (const file of new Set(path.map((it) => it.file).toSorted())) {
  const names = path
    .filter((it) => it.file === file)
    .map((it) => `${it.name || 'anonymous'}${it.calls >= 1.5 ? ` ×${Math.round(it.calls)}` : ''}`);
  print(`${file}: ${names.join(', ')}\n`);
}
print(`${path.length} functions and ${Math.round(calls)} calls for a message`);
print(`${objectsPerPage.toFixed(1)} objects for an idle page`);
