/**
 * Simulates the build of a container image, so that tests can run on machines without Docker. The steps of the
 * Dockerfile run in order in a shell, and a temporary folder stands in for the image's root directory.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { environment } from './installation.ts';

const STEP = /^(WORKDIR|COPY|RUN|ENV|HEALTHCHECK|CMD) (.+)$/gm;
/**
 * Matches the paths in a Dockerfile that belong to the image. Other absolute paths belong to the machine that runs the
 * steps.
 */
const IMAGE_PATH = /(?<![\w.])\/(?=(?:tmp|source|app|data|etc\/odradek|var\/lib\/odradek)(?!\w))/g;
/** The steps run as the current user, who cannot change the owner of a file. So this part of a step is left out. */
const OTHER_USERS = / && chown node .*/;

export class Image implements Disposable {
  /** Stands in for the image's root directory. If the Dockerfile has two stages, they share this folder. */
  readonly root = mkdtempSync(join(tmpdir(), 'odradek-image-'));
  readonly health: readonly string[] = [];
  readonly command: readonly string[] = [];
  readonly #environment: Record<string, string> = {};

  /** `context` is the folder from which COPY copies. */
  constructor(dockerfile: string, context: string) {
    for (const name of ['tmp', 'etc', 'var/lib'])
      mkdirSync(join(this.root, name), { recursive: true });
    let folder = this.root;
    for (const [, instruction, rest] of readFileSync(dockerfile, 'utf8').matchAll(STEP)) {
      const text = this.within(rest!);
      if (instruction === 'WORKDIR') mkdirSync((folder = text), { recursive: true });
      else if (instruction === 'RUN') this.#shell(text.replace(OTHER_USERS, ''), folder);
      else if (instruction === 'COPY') this.#copy(text, context, folder);
      else if (instruction === 'ENV') this.#environment[text.split('=')[0]!] = text.split('=')[1]!;
      else if (instruction === 'CMD') this.command = JSON.parse(rest!) as string[];
      else this.health = JSON.parse(text.split(' CMD ')[1]!) as string[];
    }
  }

  get environment(): NodeJS.ProcessEnv {
    const { root } = this;
    return {
      // Includes this machine's settings for the registry.
      ...environment(),
      PATH: `${root}/usr/bin:${process.env['PATH']}`,
      npm_config_prefix: `${root}/usr`,
      ...this.#environment,
    };
  }

  /** Replaces paths in the image with paths on this machine. */
  within(text: string): string {
    return text.replaceAll(IMAGE_PATH, `${this.root}/`);
  }

  #copy(text: string, context: string, folder: string): void {
    const [from, to] = text.split(' ').filter((word) => !word.startsWith('--'));
    const isFromStage = text.startsWith('--from=');
    const target = to === '.' ? folder : to!;
    this.#shell(
      `mkdir -p "$(dirname ${target})" && cp -r ${from === '.' ? './.' : from} ${target}`,
      isFromStage ? this.root : context,
    );
  }

  #shell(script: string, cwd: string): void {
    execFileSync('bash', ['-e', '-c', script], {
      cwd,
      env: this.environment,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true, force: true, maxRetries: 3 });
  }
}
