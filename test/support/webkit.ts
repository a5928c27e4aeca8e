/**
 * Lets a test open a web page in WebKit, the engine of Safari, on a virtual display.
 */
import { spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { killOnExit } from './broker-process.ts';
import { findWebKit } from './installed.ts';
import { temporaryFolder } from './temporary-folder.ts';

/** Gives pages `navigator.storage`, which Safari always has. OPFS does not work in WebKitGTK. */
const FEATURES = '+StorageAPI,+StorageAPIEstimate';

/**
 * Opens a page in a new browser with an empty profile. The caller cannot control the page once it is open: that would
 * require WebKitWebDriver, and with that driver the browser stores nothing on disk.
 */
export async function openWebKit(url: string): Promise<AsyncDisposable> {
  const program = findWebKit();
  const screen = spawn('Xvfb', ['-displayfd', '3', '-nolisten', 'tcp'], {
    stdio: ['ignore', 'ignore', 'ignore', 'pipe'],
  });
  killOnExit(screen);
  const display = await firstLine(screen.stdio[3] as Readable);
  const profile = await temporaryFolder();
  const browser = spawn(
    program,
    [`--features=${FEATURES}`, '--javascript-can-open-windows-automatically=true', url],
    {
      stdio: ['ignore', 'ignore', 'inherit'],
      env: {
        ...process.env,
        DISPLAY: `:${display}`,
        GDK_BACKEND: 'x11',
        // The page's process outlives the browser for a moment, and would write into the folder that is being removed.
        MESA_SHADER_CACHE_DISABLE: 'true',
        XDG_CACHE_HOME: profile.path,
        XDG_CONFIG_HOME: profile.path,
        XDG_DATA_HOME: profile.path,
      },
    },
  );
  killOnExit(browser);
  return {
    async [Symbol.asyncDispose]() {
      const ended = new Promise((resolve) => browser.on('exit', resolve));
      if (browser.exitCode === null && browser.signalCode === null) {
        browser.kill('SIGKILL');
        await ended;
      }
      screen.kill();
      await profile[Symbol.asyncDispose]();
    },
  };
}

const firstLine = async (stream: Readable): Promise<string> => {
  let text = '';
  for await (const chunk of stream.setEncoding('utf8') as AsyncIterable<string>)
    if ((text += chunk).includes('\n')) return text.trim();
  throw new Error('Xvfb ended before it had a screen');
};
