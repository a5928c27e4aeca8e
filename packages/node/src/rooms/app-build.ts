/** Names the build of an app whose operator has not, and says so if that name may miss a deploy. */
import { randomUUID } from 'node:crypto';
import type { Logger } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import type { PeerOptions } from '@odradek/rooms/server';
import { codeDigest } from './code-digest.ts';
import { NamedVariables } from './named-variables.ts';

export const RELEASE = 'odradek.rooms.peers.release';
const NAMED_FILES_MAX = 5;

type Build = Pick<PeerOptions, 'build' | 'variables'>;
export type Project = Build & Pick<NamedVariables, 'openFiles'>;

/** The first two arguments are those of `codeDigest`. */
export async function readProject(
  args: readonly string[],
  workingFolder: string,
  environment: NodeJS.ProcessEnv,
): Promise<Project> {
  const variables = new NamedVariables(environment);
  const build = await codeDigest(args, workingFolder, (text, file) => variables.search(text, file));
  return { build, variables: variables.found, openFiles: variables.openFiles };
}

/** A server that cannot tell its build must not take another's for the same. */
export async function unnamedBuild(
  project: Promise<Project>,
  logger: Pick<Logger, 'warn'>,
): Promise<Build> {
  try {
    const { openFiles, ...build } = await project;
    if (openFiles.length > 0)
      logger.warn(
        `the app's code computes the name of an environment variable or passes the whole environment on, so after a deploy that changes only such a variable, old servers may apply their rules to the pages of new ones: set ${RELEASE} to a name that changes with each deploy`,
        { files: openFiles.slice(0, NAMED_FILES_MAX).join(', ') },
      );
    return build;
  } catch (error) {
    logger.warn(
      `this server shares its rooms with no other, because it cannot tell which release of the app it runs: set ${RELEASE} (${messageOf(error)})`,
    );
    return { build: randomUUID() };
  }
}
