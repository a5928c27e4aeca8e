/** Hands the pages of a server that stops to the next one. */
import type { Suspension } from './api.ts';
import type { Handlers } from './handlers/handlers.ts';
import type { Pages } from './connections/pages.ts';
import type { Changes } from './waiting.ts';

const ATTEMPTS_MAX = 40;
const PAUSE_MS = 50;

export function suspensionOf(pages: Pages, handlers: Handlers, changes: Changes): Suspension {
  const isIdle = async (): Promise<boolean> => {
    const { logs } = pages.services;
    await logs.sync();
    return pages.areIdle && handlers.areIdle && !logs.all().some((it) => it.partition.isExpiring);
  };
  return {
    get usedMs() {
      return pages.usedMs;
    },
    isIdle,
    async suspend() {
      for (let attempt = 1; !(await isIdle()) && attempt < ATTEMPTS_MAX; attempt++)
        await changes.pause(PAUSE_MS);
      return pages.suspend();
    },
    resume: (suspended) => pages.resume(suspended),
    saveDebts: () => pages.services.accounts.save(),
    resumeDebts: (debts) => pages.services.accounts.resume(debts),
  };
}
