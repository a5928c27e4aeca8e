/**
 * Detects when the program that reads stdout, such as `head`, has closed the pipe. Node detects a closed pipe only at
 * the next write, which may never happen. So this process starts GNU tail with the same stdout. GNU tail exits with
 * SIGPIPE when the pipe is closed, even if nothing is written. This process watches for that exit.
 * Without GNU tail, the closed pipe is detected when the next record is printed.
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
  watcher.on('error', () => {});
  watcher.on('exit', (_, signal) => {
    if (signal === 'SIGPIPE') isGone();
  });
  watcher.unref();
  return () => watcher.kill('SIGKILL');
}
