// SeaweedFS is the server of S3 in the tests. Debian has no package of it, so it comes from conda-forge.
import { spawnSync } from 'node:child_process';
import { SEAWEEDFS_FOLDER, findProgram, findSeaweedFs } from './programs.mjs';

const ARGUMENTS = [
  'create',
  '-y',
  '-q',
  '-p',
  SEAWEEDFS_FOLDER,
  '--override-channels',
  '-c',
  'conda-forge',
  'seaweedfs=4.18',
];

/** Returns a message for the user if it is still missing. */
export function provideSeaweedFs(mayInstall, print) {
  const installer = ['micromamba', 'mamba', 'conda'].find((name) => findProgram(name));
  if (mayInstall && installer !== undefined && findSeaweedFs() === undefined) {
    print(`installing SeaweedFS with ${installer}`);
    spawnSync(installer, ARGUMENTS, { stdio: ['ignore', 2, 2] });
  }
  if (findSeaweedFs() !== undefined) return undefined;
  return `the system tests cannot run without SeaweedFS. Put its program \`weed\` into the PATH, or install it with\n\n  ${installer ?? 'micromamba'} ${ARGUMENTS.join(' ')}\n`;
}
