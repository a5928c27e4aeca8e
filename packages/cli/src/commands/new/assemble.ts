/** Puts a template and the files that it has in common with others together. */
import { cpSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';

/** What running a template leaves in its folder. */
export const LEFT_BEHIND = ['node_modules', 'dist', '.odradek', '.wrangler', '.env', '.dev.vars'];
/** The data folder of production. Below the top, a folder with this name is source. */
export const DATA = 'data';

const SERVER = ['Dockerfile', 'serve.js', 'startup.js', 'attempts.js'];
const SESSIONS = ['users.js', 'sessions.js', 'session-routes.js'];
const PAGE = ['src/theme.css', 'public/service-worker.js'];

/** The files of examples/common that each template uses. They have the same paths in the app. */
const COMMON_FILES: Readonly<Record<string, readonly string[]>> = {
  tracker: ['Dockerfile', 'startup.js', ...PAGE],
  'team-chat': [...SERVER, ...SESSIONS, ...PAGE],
  'shared-list': [...SERVER, 'vite.config.js'],
  orders: [...SERVER, ...SESSIONS, 'vite.config.js'],
  edge: ['users.js', 'attempts.js'],
};

const TEXT = /\.([jt]sx?|jsonc?|css|html|md)$/;
const PATH_TO_COMMON = /(?:\.\.\/)+common\/([\w./-]+)/g;

/** Writes the files of an app to `folder`. `templates` is examples/, or its copy in the package. */
export function assemble(templates: string, template: string, folder: string): void {
  const source = join(templates, template);
  const copy = (from: string, file: string): string => {
    const target = join(folder, file);
    mkdirSync(dirname(target), { recursive: true });
    if (!TEXT.test(file)) cpSync(join(from, file), target);
    else writeFileSync(target, withPathsOfApp(readFileSync(join(from, file), 'utf8'), file));
    return target;
  };
  for (const file of filesIn(source)) copy(source, file);
  for (const file of COMMON_FILES[template]!) {
    const target = copy(join(templates, 'common'), file);
    if (file === 'Dockerfile') setCommand(target, join(source, 'package.json'));
  }
}

function* filesIn(root: string, below = ''): Generator<string> {
  for (const entry of readdirSync(join(root, below), { withFileTypes: true })) {
    const path = posix.join(below, entry.name);
    if (LEFT_BEHIND.includes(entry.name) || path === DATA) continue;
    if (entry.isDirectory()) yield* filesIn(root, path);
    else yield path;
  }
}

const withPathsOfApp = (text: string, file: string): string =>
  text.replaceAll(PATH_TO_COMMON, (_, common: string) => {
    const path = posix.relative(`/${posix.dirname(file)}`, `/${common}`);
    return path.startsWith('../') ? path : `./${path}`;
  });

/** A script has the command `tsx` only because `odradek` is TypeScript in a checkout. A server in TypeScript has `--import=tsx`. */
export const scriptOfApp = (line: string): string => line.replace(/^tsx /, 'node ');

function setCommand(dockerfile: string, manifest: string): void {
  const { scripts } = JSON.parse(readFileSync(manifest, 'utf8')) as { scripts: { start: string } };
  const words = scriptOfApp(scripts.start)
    .split(' ')
    .map((word) => JSON.stringify(word));
  const text = readFileSync(dockerfile, 'utf8');
  writeFileSync(dockerfile, text.replace(/^CMD .*/m, `CMD [${words.join(', ')}]`));
}
