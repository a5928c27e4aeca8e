// Loads Odradek's source code with deliberate bugs injected, to test whether the simulator finds them. The bugs are
// modelled on known bugs of real brokers (packages/simulator/src/known-bugs). They are injected in memory while esbuild
// bundles the code, so the files on disk do not change.
import { readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { loadSources } from './generate/load.mjs';
import { root } from './tree.mjs';

const [
  {
    ACTOR_BUGS,
    DEVICE_BUGS,
    FILE_BUGS,
    KNOWN_BUGS,
    RELEASE_BUGS,
    RESTORE_BUGS,
    ROOM_BUGS,
    applyEdits,
  },
] = await loadSources(['packages/simulator/src/known-bugs/index.ts']);
export { DEVICE_BUGS, FILE_BUGS, KNOWN_BUGS, RELEASE_BUGS, RESTORE_BUGS, ROOM_BUGS };

/** Loads the modules at `paths` (relative to the root) and adds the bugs in `names`. Each call returns new modules. */
export async function loadWithKnownBugs(paths, names) {
  const edits = names.flatMap((name) => bugNamed(name).edits);
  const files = new Map();
  for (const { file } of edits)
    files.set(
      realpathSync(join(root, file)),
      edits.filter((edit) => edit.file === file),
    );
  const missing = new Set(files.keys());
  const editSources = {
    name: 'known-bugs',
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        if (!files.has(path)) return undefined;
        missing.delete(path);
        return { contents: applyEdits(readFileSync(path, 'utf8'), files.get(path)), loader: 'ts' };
      });
    },
  };
  const modules = await loadSources(paths, { plugins: files.size > 0 ? [editSources] : [] });
  if (missing.size > 0)
    throw new Error(
      `${names.join()} cannot be applied: these files are not part of the loaded modules: ${[...missing].join(', ')}`,
    );
  return modules;
}

function bugNamed(name) {
  const bug = [
    ...KNOWN_BUGS,
    ...ACTOR_BUGS,
    ...ROOM_BUGS,
    ...RELEASE_BUGS,
    ...RESTORE_BUGS,
    ...DEVICE_BUGS,
    ...FILE_BUGS,
  ].find((it) => it.name === name);
  if (bug === undefined)
    throw new Error(
      `unknown bug "${name}": choose from ${KNOWN_BUGS.map((it) => it.name).join(', ')}`,
    );
  return bug;
}
