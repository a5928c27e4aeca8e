// What a server checks before it starts. A wrong setting gets a message, and no stack trace.
import { existsSync, mkdirSync, readdirSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';

const MARK = 'only-for-development.txt';

/**
 * @param {string} reason
 * @returns {never}
 */
export function refuseToStart(reason) {
  writeSync(process.stderr.fd, `Cannot start: ${reason}\n`);
  process.exit(1);
}

/**
 * Runs a step that depends on the settings.
 * @template Result
 * @param {() => Result} step
 * @param {string} [variables] which ones to check if it fails
 * @returns {Promise<Awaited<Result>>}
 */
export async function orRefuse(step, variables) {
  try {
    return await step();
  } catch (error) {
    const { message, code } = /** @type {NodeJS.ErrnoException} */ (error);
    return refuseToStart(`${message || code}${variables ? ` (check ${variables})` : ''}`);
  }
}

/**
 * Returns the data folder. In development anybody can be anybody, so it never shares one with production.
 * @param {string | undefined} chosen
 * @param {boolean} isDevelopment
 * @returns {Promise<string>}
 */
export async function claimDataDir(chosen, isDevelopment) {
  const folder = chosen || (isDevelopment ? '.odradek' : 'data');
  const isMarked = existsSync(join(folder, MARK));
  if (isMarked && !isDevelopment)
    refuseToStart(`${folder} has the data of \`npm run dev\`: choose another DATA_DIR`);
  if (isMarked || !isDevelopment) return folder;
  await orRefuse(() => {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (readdirSync(folder).length > 0)
      refuseToStart(`${folder} may have the data of production: choose another DATA_DIR`);
    writeFileSync(join(folder, MARK), '`npm start` refuses a folder that has this file.\n');
  }, 'DATA_DIR');
  return folder;
}
