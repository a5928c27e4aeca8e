/** Builds examples/team-chat with the package as users install it, and runs its server as a process. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { assemble } from '../../../packages/cli/src/commands/new/assemble.ts';
import { startWorkerd, type Workerd } from '../../edge/workerd.ts';
import { freePort } from '../../support/free-port.ts';
import { run } from '../../support/run.ts';
import { ACCESS } from '../../support/template-access.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';

const ROOT = join(import.meta.dirname, '../../..');
/** In this folder, the import `odradek` finds the built package. */
const FOLDER = join(ROOT, '.cache/reader/team-chat');
const PRODUCTION = { NODE_ENV: 'production', ...ACCESS };

export async function buildChat(): Promise<void> {
  await buildExample('team-chat');
}

/** Returns the folder of the built copy. */
export async function buildExample(name: string): Promise<string> {
  const folder = join(ROOT, '.cache/reader', name);
  rmSync(folder, { recursive: true, force: true });
  assemble(join(ROOT, 'examples'), name, folder);
  const vite = join(ROOT, 'node_modules/vite/bin/vite.js');
  const { code, stderr } = await run(process.execPath, [vite, 'build', folder], {
    env: { ...process.env, ...PRODUCTION },
  });
  if (code !== 0) throw new Error(`the example cannot be built: ${stderr}`);
  return folder;
}

/** Runs the built example in a Durable Object. */
export const startChatObject = (): Promise<Workerd> =>
  startWorkerd({
    entry: join(FOLDER, 'worker.js'),
    usesPackage: true,
    objects: { CHATS: 'Chat' },
    variables: ACCESS,
    assets: join(FOLDER, 'dist'),
  });

export class ChatServer {
  readonly port: number;
  /** What all its runs have printed. */
  output = '';
  /** The folder with server.js. */
  example = FOLDER;
  readonly #folder: Awaited<ReturnType<typeof temporaryFolder>>;
  readonly #variables: Readonly<Record<string, string>>;
  #child: ChildProcess | undefined;

  private constructor(
    port: number,
    folder: Awaited<ReturnType<typeof temporaryFolder>>,
    variables: Record<string, string>,
  ) {
    this.port = port;
    this.#folder = folder;
    this.#variables = variables;
  }

  /** The server does not run yet. */
  static async create(variables: Record<string, string> = {}): Promise<ChatServer> {
    return new ChatServer(await freePort(), await temporaryFolder(), variables);
  }

  async start(variables: Record<string, string> = {}): Promise<void> {
    const env = {
      ...process.env,
      ...PRODUCTION,
      PORT: String(this.port),
      DATA_DIR: this.#folder.path,
      ...this.#variables,
      ...variables,
    };
    const child = (this.#child = spawn(process.execPath, ['server.js'], {
      cwd: this.example,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    }));
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (this.output += chunk.toString()));
    await until(async () => {
      if (child.exitCode !== null) throw new Error(`the server has exited: ${this.output}`);
      return (await fetch(`http://127.0.0.1:${this.port}/`).catch(() => undefined))?.ok === true;
    });
  }

  async kill(): Promise<void> {
    if (this.#child?.kill('SIGKILL')) await once(this.#child, 'exit');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.#folder[Symbol.asyncDispose]();
  }
}
