/** The host of a script that uses `odradek/postgres`. Other runtimes than Node may lack its events, and have numbers as timers. */
import type { ScriptHost } from '@odradek/postgres/script-host';

export const SCRIPT_HOST: ScriptHost = {
  atExitOrAfter(delayMs, callback) {
    const cancel = (): void => {
      clearTimeout(timer);
      globalThis.process?.off?.('exit', report);
    };
    const report = (): void => {
      cancel();
      callback();
    };
    const timer = setTimeout(report, delayMs);
    timer.unref?.();
    globalThis.process?.on?.('exit', report);
    return cancel;
  },
  // oxlint-disable-next-line no-console -- a script has no logger
  warn: (message) => console.error(message),
};
