/** What the page can ask of its tab's worker, whether that runs one broker or a cluster. */
import { expose } from 'comlink';
import type { Credentials } from '../credentials/token-source.ts';
import { createBrowserClock } from '../host.ts';
import { AllWishes, unmetWishes } from '../mirror/all-wishes.ts';
import { Leadership } from '../tabs/leadership.ts';
import type { LeadershipOptions } from '../tabs/leadership.ts';
import { failureOf } from './control.ts';
import type { StartOptions, TabControl, WorkerStatus } from './control.ts';

export interface TabWorker extends Pick<TabControl, 'preload'> {
  /** A member of a cluster cannot mirror. */
  candidate(
    options: StartOptions,
    wishes: AllWishes,
    credentials: Credentials | undefined,
  ): Pick<LeadershipOptions, 'start' | 'rank'> & { readonly isMember: boolean };
  /** Undefined unless this worker leads. */
  status(): Promise<WorkerStatus | undefined>;
}

export function exposeTab({ candidate, status, preload }: TabWorker): void {
  let leadership: Leadership | undefined;
  let unmet = (): readonly string[] => [];
  expose({
    ping() {},
    start(options, epochSeen, credentials) {
      if (leadership !== undefined) return;
      const wishes = new AllWishes(options.name);
      const own = candidate(options, wishes, credentials);
      if (own.isMember) unmet = () => unmetWishes(wishes);
      void wishes.refresh();
      leadership = new Leadership({
        ...{ ...own, name: options.name, clock: createBrowserClock(), epochSeen },
        isRankNeeded: () => wishes.selections.some(({ topics }) => topics.length > 0),
      });
    },
    async status() {
      const { value: role = 'closed', context } = leadership?.election.status.getSnapshot() ?? {};
      const broker = await status();
      return {
        role,
        ...(context?.error !== undefined && { failure: failureOf(context.error) }),
        ...(broker && { broker: { ...broker, problems: [...broker.problems, ...unmet()] } }),
      };
    },
    preload,
    close: async () => leadership?.close(),
  } satisfies TabControl);
}
