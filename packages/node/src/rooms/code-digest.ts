/**
 * Tells builds of an app apart when the operator has not named the release, by a digest of the code in the app's project.
 * It leaves out `node_modules`, for which the lock file stands, and data, which differs from server to server.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile, realpath } from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';

const LOCK_FILES = ['package-lock.json', 'pnpm-lock.yaml', 'yarn.lock', 'bun.lock', 'deno.lock'];
const CODE = /\.[cm]?[jt]sx?$/;
/** Kubernetes mounts files through folders that begin with two dots, and have another name in each pod. */
const SKIPPED_FOLDER = /^(node_modules|\.git|\.cache|\.\..*)$/;
const PATH_OF_JSON = /["'](\.\.?\/[^"'\n]{1,200}\.json)["']/g;
const ENTRIES_MAX = 50_000;
const BYTES_MAX = 512 * 1024 * 1024;
/** The process cannot have loaded such a file. */
const UNREADABLE = ['ENOENT', 'ENOTDIR', 'EISDIR', 'EACCES', 'EPERM'];

/**
 * The same for equal projects in different places.
 *
 * @param args - those of the process, without Node itself. The code files among them lead to the project, as in
 * `node server.js` and `odradek up --app app.js`. Without any, `workingFolder` does.
 * @throws Error if the project is too large or has no code
 */
export async function codeDigest(args: readonly string[], workingFolder: string): Promise<string> {
  const hash = createHash('sha256');
  let bytes = 0;
  async function add(root: string, path: string): Promise<Buffer | undefined> {
    const content = await readFile(path).catch(unlessUnreadable);
    if (content === undefined) return undefined;
    bytes += content.length;
    if (bytes > BYTES_MAX) throw new Error(`${root} has more than ${BYTES_MAX} bytes of code`);
    hash.update(`${relative(root, path)}\0${content.length}\0`).update(content);
    return content;
  }
  for (const root of await projectsOf(args, workingFolder))
    for (const path of await codeFilesIn(root)) {
      const content = await add(root, path);
      if (!CODE.test(path)) continue;
      const text = content?.toString('latin1') ?? '';
      for (const [, json] of text.matchAll(PATH_OF_JSON))
        await add(root, resolve(dirname(path), json!));
    }
  if (bytes === 0) throw new Error('no file with the code of the app was found');
  return hash.digest('hex');
}

function unlessUnreadable(error: NodeJS.ErrnoException): undefined {
  if (!UNREADABLE.includes(error.code ?? '')) throw error;
  return undefined;
}

async function projectsOf(args: readonly string[], workingFolder: string): Promise<Set<string>> {
  const folders: string[] = [];
  for (const arg of args.filter((it) => CODE.test(it))) {
    const given = resolve(workingFolder, arg.replace(/^--[\w-]+=/, ''));
    const path = await realpath(given).catch(unlessUnreadable);
    if (path !== undefined && !path.split(sep).includes('node_modules'))
      folders.push(dirname(path));
  }
  // The lock file of a workspace lies above all its packages.
  const projectOf = (folder: string): string =>
    nearestWith(LOCK_FILES, folder) ?? nearestWith(['package.json'], folder) ?? folder;
  return new Set((folders.length > 0 ? folders : [workingFolder]).map(projectOf));
}

function nearestWith(names: readonly string[], folder: string): string | undefined {
  if (names.some((name) => existsSync(join(folder, name)))) return folder;
  return dirname(folder) === folder ? undefined : nearestWith(names, dirname(folder));
}

async function codeFilesIn(root: string): Promise<string[]> {
  const files: string[] = [];
  const folders = [root];
  let count = 0;
  for (const folder of folders) {
    const entries = (await readdir(folder, { withFileTypes: true }).catch(unlessUnreadable)) ?? [];
    count += entries.length;
    if (count > ENTRIES_MAX) throw new Error(`${root} has more than ${ENTRIES_MAX} files`);
    for (const entry of entries) {
      const { name } = entry;
      if (entry.isDirectory()) {
        if (!SKIPPED_FOLDER.test(name)) folders.push(join(folder, name));
      } else if (CODE.test(name) || name === 'package.json' || LOCK_FILES.includes(name))
        files.push(join(folder, name));
    }
  }
  return files.sort();
}
