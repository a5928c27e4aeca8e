/** Names the build of an app whose operator has not. */
import { randomUUID } from 'node:crypto';
import type { Logger } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import type { PeerOptions } from '@odradek/rooms/server';
import { codeDigest } from './code-digest.ts';
import { sharedVariables } from './shared-variables.ts';

export const RELEASE = 'odradek.rooms.peers.release';

export type Project = Pick<PeerOptions, 'build' | 'variables'>;

/** The first two arguments are those of `codeDigest`. */
export async function readProject(
  args: readonly string[],
  workingFolder: string,
  environment: NodeJS.ProcessEnv,
): Promise<Project> {
  const variables = sharedVariables(environment);
  return { build: await codeDigest(args, workingFolder), variables };
}

/** A server that cannot tell its build must not take another's for the same. */
export async function unnamedBuild(
  project: Promise<Project>,
  logger: Pick<Logger, 'warn'>,
): Promise<Project> {
  try {
    return await project;
  } catch (error) {
    logger.warn(
      `this server shares its rooms with no other, because it cannot tell which release of the app it runs: set ${RELEASE} (${messageOf(error)})`,
    );
    return { build: randomUUID() };
  }
}
