// Runs TypeScript in build mode to check the types of the projects that are listed in tsconfig.json. Each project is
// checked against the declarations of the projects that it refers to. The declarations and the build information are
// stored in .cache/types. So the next run checks only changed projects and the projects that depend on them.
import { spawn } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { packageFolders, root } from '../tree.mjs';

const SOLUTION = 'tsconfig.json';
/**
 * Uses one type checker for each project. If several type checkers divided a project among them, they would compute
 * many types repeatedly. Instead, several projects are checked in parallel.
 */
const FLAGS = ['--build', '--checkers', '1'];
/** Lets the garbage collector of the compiler run less often than by default. This saves a fifth of the time. */
const COLLECT_LESS_OFTEN = { GOGC: '400' };

/** Returns the tsconfig files of a package or of the demo, with the paths that tsconfig.json uses. */
const projectsOf = (folder) =>
  readdirSync(join(root, folder))
    .filter((name) => /^tsconfig\b.*\.json$/.test(name))
    .map((name) => `${folder}/${name}`);

/** Checks the given projects, by default all, and the projects that they refer to. Resolves to `{ ok, output }`. */
export function checkTypes(projects = [SOLUTION], { pretty = false } = {}) {
  const missing = missingProjects();
  if (missing.length > 0)
    return { ok: false, output: `${SOLUTION} must refer to ${missing.join(', ')}\n` };
  const args = [...FLAGS, '--pretty', String(pretty), ...projects];
  return new Promise((resolve, reject) => {
    const child = spawn(
      process.execPath,
      [join(root, 'node_modules/typescript/bin/tsc'), ...args],
      { cwd: root, env: { ...COLLECT_LESS_OFTEN, ...process.env } },
    );
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => (output += text));
    child.on('error', reject).on('close', (code) => resolve({ ok: code === 0, output }));
  });
}

/** Finds projects that tsconfig.json does not contain. They would not be checked. */
function missingProjects() {
  const named = readFileSync(join(root, SOLUTION), 'utf8');
  return allProjects().filter((path) => !named.includes(`"${path}"`));
}

function allProjects() {
  const folders = packageFolders().map((path) => `packages/${basename(path)}`);
  return [...folders, 'demo'].flatMap(projectsOf);
}
