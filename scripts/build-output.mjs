// Writes the files of a build to the output folder. Other processes may read the folder at the same time, or write
// another build to it. Each file is replaced atomically, so that no process sees a partly written file.
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { filesBelow, modifiedMs } from './tree.mjs';

/**
 * Writes `files`, which have names and contents. A file must come after the files that it refers to. So a reader never
 * finds a reference to a file that does not exist yet. Unchanged files are not written. The last file gets the start
 * time of the build. So a source that changed during the build is newer than the build (buildIsStale).
 *
 * The files of the previous build are kept until the next build, because an open page may still load them.
 */
export function publish(folder, files, startedAt) {
  const last = join(folder, files.at(-1).name);
  const builtBeforeMs = modifiedMs(last) ?? startedAt.getTime();
  const now = new Date();
  const kept = new Set(files.map(({ name }) => join(folder, name)));
  for (const { name, contents } of files) {
    const path = join(folder, name);
    putFile(path, Buffer.from(contents), path === last ? startedAt : now);
  }
  for (const path of filesBelow(folder))
    if (!kept.has(path) && modifiedMs(path) < builtBeforeMs) rmSync(path, { force: true });
}

function putFile(path, contents, time) {
  if (isUnchanged(path, contents, time)) return;
  mkdirSync(dirname(path), { recursive: true });
  const draft = `${path}.${randomUUID()}.new`;
  writeFileSync(draft, contents);
  utimesSync(draft, time, time);
  renameSync(draft, path);
}

/** Sets the new time first, so that no other build removes the file as an old one. */
function isUnchanged(path, contents, time) {
  try {
    utimesSync(path, time, time);
    return readFileSync(path).equals(contents);
  } catch {
    return false; // The file is missing, or belongs to another user. It is replaced.
  }
}
