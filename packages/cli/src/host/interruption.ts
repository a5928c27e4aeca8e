/**
 * Handles Ctrl-C and SIGTERM while a command runs. The first signal aborts the command's AbortSignal, so that the
 * command can finish its work cleanly. The second signal ends the process at once.
 */
import { ClientClosed } from '@odradek/client';
import { EXIT_OK, Interrupted } from './world.ts';
import type { World } from './world.ts';

/**
 * After a signal, the process exits with the code of the signal. `runsUntilStopped` is for commands that only a signal
 * ends, such as a `tail` that follows a topic. They exit with 0.
 *
 * With `stopsWhenOutputCloses`, the command also stops when the reader of stdout closes the pipe. The exit code is then
 * 0.
 */
export async function interruptible(
  world: World,
  work: (signal: AbortSignal) => Promise<number>,
  { runsUntilStopped = false, stopsWhenOutputCloses = false } = {},
): Promise<number> {
  const stop = new AbortController();
  let exitCode: number | undefined;
  const removeSignalListener = world.onSignal((code) => {
    if (exitCode !== undefined) world.exit(code);
    exitCode = code;
    stop.abort();
  });
  const removeOutputListener = stopsWhenOutputCloses
    ? await world.onOutputClosed(() => {
        runsUntilStopped = true;
        exitCode ??= EXIT_OK;
        stop.abort();
      })
    : undefined;
  const finish = (code: number): number => {
    if (runsUntilStopped) return EXIT_OK;
    throw new Interrupted(code);
  };
  try {
    const result = await work(stop.signal);
    return exitCode === undefined ? result : finish(exitCode);
  } catch (error) {
    if (exitCode !== undefined && error instanceof ClientClosed) return finish(exitCode);
    throw error;
  } finally {
    removeSignalListener();
    removeOutputListener?.();
  }
}
