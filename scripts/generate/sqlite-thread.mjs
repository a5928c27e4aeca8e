// Bundles the thread that writes to SQLite into a string. A thread that began with a file of the package would be missing
// in a server that the application bundles.
import { buildSync } from 'esbuild';
import { root } from '../tree.mjs';

const FOLDER = 'packages/node/src/rooms/sqlite/thread';

/** Returns the path of the generated module, and its text. */
export function sqliteThread() {
  const { outputFiles } = buildSync({
    absWorkingDir: root,
    entryPoints: [`${FOLDER}/main.ts`],
    alias: { '@odradek/rooms/store': './packages/rooms/src/store/engine/port.ts' },
    bundle: true,
    write: false,
    format: 'cjs',
    platform: 'node',
    target: 'node26',
  });
  const text = `// \`npm run generate\` writes this file from main.ts.\nexport const THREAD_SOURCE: string = ${JSON.stringify(outputFiles[0].text)};\n`;
  return [`${FOLDER}/source.generated.ts`, text];
}
