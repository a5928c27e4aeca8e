/** Runs some work of the application in one tab at a time. */
import type { AbortSignalLike, Clock } from '@odradek/ports';
import { Election } from '../tabs/election.ts';
import { watchPageCache } from '../tabs/page-cache.ts';
import { TabChannel, whenAborted } from '../tabs/tab-channel.ts';

export interface LeadingOptions {
  readonly lock: string;
  readonly clock: Clock;
  readonly signal: AbortSignalLike;
  readonly work: (signal: AbortSignalLike) => Promise<void>;
}

/** Resolves when `signal` is aborted and the work has ended. Rejects if the work does. */
export async function whileLeading({ lock, clock, signal, work }: LeadingOptions): Promise<void> {
  if (signal.aborted) return;
  let leave!: () => Promise<void>;
  let end!: () => void;
  let failure: { readonly error: unknown } | undefined;
  const ended = new Promise<void>((resolve) => signal.addEventListener('abort', (end = resolve)));
  const join = (): void => {
    const channel = new TabChannel<string, string>(lock, (message) => {
      if (message === 'leads') election.heard();
      else if (election.status.getSnapshot().value === 'leading') channel.post('leads');
    });
    const election: Election = new Election({
      ...{ lock, clock },
      ask: () => channel.post('whoLeads'),
      async work(term, ready) {
        ready();
        channel.post('leads');
        await (async () => work(term))().catch((error: unknown) => ((failure = { error }), end()));
        await whenAborted(term);
      },
    });
    leave = () => (channel.close(), election.close(true));
  };
  join();
  // A page that is about to be frozen gives up its lock, so that no other tab has to wait for it.
  await ended.finally(watchPageCache({ stored: () => void leave(), restored: join }));
  signal.removeEventListener('abort', end);
  await leave();
  if (failure !== undefined) throw failure.error;
}
