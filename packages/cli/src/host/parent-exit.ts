/**
 * Detects that the parent process has exited, by watching for the end of stdin. This works only if stdin is a pipe from
 * the parent: the operating system closes that pipe when the parent exits or crashes.
 */
import { fstatSync } from 'node:fs';

const STDIN = 0;
/** After this many turns of the event loop without data, Node has read what was in the pipe at the start. */
const QUIET_TURNS = 3;

/**
 * Calls `isGone` when the parent has exited. Resolves when the watch has begun, with a function that ends it. If the
 * pipe closes earlier, `isGone` is not called. So wait for this function before you tell the parent that the program
 * has started.
 */
export async function watchParent(isGone: () => void): Promise<() => void> {
  if (!isPipe()) return () => {};
  // Data from before the start is ignored. An end of the pipe is also ignored if it came before the start or directly
  // follows this data.
  let quietTurns = 0;
  const received = (): void => {
    if (quietTurns < QUIET_TURNS) quietTurns = 0;
  };
  const ended = (): void => {
    if (quietTurns >= QUIET_TURNS) isGone();
  };
  process.stdin.on('data', received).once('end', ended).once('error', ended);
  while (quietTurns < QUIET_TURNS) {
    await new Promise((resolve) => setImmediate(resolve));
    quietTurns += 1;
  }
  return () =>
    void process.stdin.off('data', received).off('end', ended).off('error', ended).pause();
}

/** If stdin is a terminal, a file or missing, the program was started from a shell. Then the parent is not watched. */
function isPipe(): boolean {
  try {
    const input = fstatSync(STDIN);
    return input.isFIFO() || input.isSocket();
  } catch {
    // stdin was closed before the start.
    return false;
  }
}
