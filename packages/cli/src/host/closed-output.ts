/**
 * Detects when the program that reads our stdout, such as `head`, closes the pipe. Node notices this only at the next
 * write, which may never come. GNU tail can detect a closed pipe without writing to it, so this module starts tail as a
 * child process that shares our stdout. When the pipe is closed, tail exits with SIGPIPE.
 */
import { spawn } from 'node:child_process';
import { fstatSync } from 'node:fs';

const STDOUT = 1;
/** The interval in seconds at which GNU tail checks the pipe and this process. */
const EVERY_S = '0.2';

/**
 * Calls `isGone` when the pipe is closed, for example in `odradek tail t | head -1`. Returns a function that stops
 * watching.
 */
export function watchOutput(isGone: () => void): () => void {
  if (process.platform !== 'linux' || !fstatSync(STDOUT).isFIFO()) return () => {};
  const watcher = spawn('tail', ['-f', '-s', EVERY_S, `--pid=${process.pid}`, '/dev/null'], {
    stdio: ['ignore', STDOUT, 'ignore'],
  });
  // Without GNU tail, the closed pipe is detected only when the next record is printed.
  watcher.on('error', () => {});
  watcher.on('exit', (_, signal) => {
    if (signal === 'SIGPIPE') isGone();
  });
  watcher.unref();
  return () => watcher.kill('SIGKILL');
}
