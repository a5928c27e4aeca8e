/**
 * Starts a headless Firefox that keeps its user profile on disk. A test can therefore kill the browser, restart it with
 * the same profile, and find the data that was stored before.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { killOnExit } from '../broker-process.ts';
import { findFirefox } from '../installed.ts';
import { BidiSession } from './bidi-session.ts';
import { environment, preferences } from './preferences.ts';
import { FirefoxTab } from './tab.ts';

export class Firefox implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #session: BidiSession;

  static async start(profile: string): Promise<Firefox> {
    await mkdir(profile, { recursive: true });
    await writeFile(join(profile, 'user.js'), preferences());
    const child = spawn(
      findFirefox(),
      [
        '--headless',
        '--no-remote',
        '--remote-debugging-port=0',
        // This flag allows the tests to find the process of a tab (tab-process.ts).
        '--remote-allow-system-access',
        '--profile',
        profile,
      ],
      { stdio: ['ignore', 'ignore', 'pipe'], env: { ...process.env, ...environment } },
    );
    killOnExit(child);
    const address = await new Promise<string>((resolve, reject) => {
      let output = '';
      child.stderr!.setEncoding('utf8').on('data', (text: string) => {
        output += text;
        const found = /WebDriver BiDi listening on (\S+)/.exec(output)?.[1];
        if (found !== undefined) resolve(found);
      });
      child.on('exit', () => reject(new Error(`Firefox exited: ${output}`)));
    });
    return new Firefox(child, await BidiSession.open(address));
  }

  private constructor(child: ChildProcess, session: BidiSession) {
    this.#child = child;
    this.#session = session;
  }

  /** Opens a tab. All tabs share their storage. */
  async open(url: string): Promise<FirefoxTab> {
    const tab = await FirefoxTab.open(this.#session);
    await tab.goto(url);
    return tab;
  }

  /** Kills the browser. Resolves when all of its processes have exited, as they share the same `stderr`. */
  async kill(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = new Promise((resolve) => this.#child.on('close', resolve));
    this.#child.kill('SIGKILL');
    await ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
