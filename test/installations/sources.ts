/** The ways in which a user gets the package. */
import { execFileSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { copyOfSource, npm, packPackage } from './installation.ts';
import { OLDEST_XSTATE, TARBALL, copyInstalledBuild } from './installed-build.ts';
import { installLocked } from './locked.ts';

interface Source {
  /** Installs the package and the oldest XState that it allows. */
  installPackage(folder: string): void | Promise<void>;
  /** Installs the libraries of an app that `odradek new` has written. */
  installApp(folder: string): void;
}

const add = (folder: string, address: string): void =>
  void npm(folder, 'install', '--prefix', '.', address, `xstate@${OLDEST_XSTATE}`);
const installNewest = (folder: string): void => void npm(folder, 'install');

/** All but the first build the package again and take the newest libraries, so only a campaign runs them. */
const SOURCES: Readonly<Record<string, Source>> = {
  'the last build': { installPackage: copyInstalledBuild, installApp: installLocked },
  'the file of `npm pack`': {
    installPackage(folder) {
      using source = copyOfSource();
      npm(source.folder, 'ci');
      renameSync(packPackage(source.folder), join(folder, TARBALL));
      add(folder, `./${TARBALL}`);
    },
    installApp: installNewest,
  },
  'a git address': {
    installPackage(folder) {
      using source = copyOfSource();
      const git = (...args: readonly string[]): void =>
        void execFileSync('git', ['-c', 'user.name=x', '-c', 'user.email=x@x', ...args], {
          cwd: source.folder,
        });
      git('init', '--quiet');
      git('add', '.');
      git('commit', '--quiet', '--message', 'source');
      add(folder, `git+file://${source.folder}`);
    },
    installApp: installNewest,
  },
};
export const testedSources = Object.entries(SOURCES).slice(
  0,
  process.env['TEST_INSTALLATIONS'] === 'all' ? undefined : 1,
);
