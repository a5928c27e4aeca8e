/**
 * A *put-back* is when a bridge stores the wanted options again (options-guard.ts). This file tells whether one is a reason for
 * a warning, and whether it should wait.
 *
 * The new server of a deploy stores its options before its bridge can claim them. Until then the old servers cannot tell it
 * from a script or a preview. So they put nothing back that it may have hidden, and warn of another put-back only if no server
 * of their log has adopted the change after a while.
 */
import type { BridgePort } from '@odradek/rooms/bridges';
import type { AudienceKey } from '../tables/audience.ts';
import { differencesOf, keyOf, showsSame, textOf } from '../tables/declarations.ts';
import type { Definition, StoredDefinition } from '../tables/declarations.ts';
import { WAY_THROUGH, definitionOf } from './accepted-options.ts';
import { hasRemoved, hasSet, isRestored, type Case } from './accepted-options.ts';
import { entryOf, shapesOf, type Survey } from './claims.ts';
import { hasShown, mayShowMore, whyHidden } from './history.ts';

/** The servers of a deploy may start long after its migration. */
export const DEPLOY_MS = 600_000;
const UNADOPTED_MAX = 100;

const PUT_BACK = `the database had other options for a table than this app, as after a preview or a restore: the bridge has put them back. ${WAY_THROUGH}`;
const NOT_ADOPTED = `a script, a migration, a server that has not started or an old one that has restarted had set other options for a table, and the servers have not adopted them since: the bridge has put them back. ${WAY_THROUGH}`;

/** An audience for which the database has other options than the wanted ones, or none. */
export interface Deviation extends AudienceKey {
  readonly stored: StoredDefinition | undefined;
  readonly wanted: Definition | undefined;
  /**
   * The stored options are an earlier state of this log, a change that no log claims, one by a program of release 0.3.0, which
   * never claims any, or those of another log or a restore.
   */
  readonly cause: 'own' | 'unclaimed' | 'undated' | 'foreign';
}

interface Unadopted {
  readonly deviation: Deviation;
  readonly reason: string;
  readonly sinceMs: number;
}

type Situation = Omit<Case, 'memory'> & { readonly memory: Case['memory'] | undefined };

export function deviationsOf(it: Situation, wanted: readonly Definition[]): Deviation[] {
  const { topic, memory, survey } = it;
  const present = survey.stored.filter((one) => one.topic === topic);
  const { missing = [], unwanted = [] } = differencesOf(wanted, present) ?? {};
  return [...missing, ...unwanted].map((audience) => {
    const stored = definitionOf(present, audience);
    const cause = memory ? causeOf({ ...it, memory }, audience, stored) : 'foreign';
    return { ...keyOf(audience), stored, wanted: definitionOf(wanted, audience), cause };
  });
}

const areSame = (one: Definition | undefined, other: Definition | undefined): boolean =>
  one && other ? showsSame(one, other) : one === other;

/** For options that release 0.3.0 has stored. */
function isOfOtherTimeOrLog(it: Case, stored: StoredDefinition): boolean {
  const { topic, memory, survey } = it;
  const shapes = shapesOf(survey);
  return (
    isRestored(it) ||
    (mayShowMore(memory, stored, shapes) && whyHidden(memory, stored, shapes) !== undefined) ||
    survey.followedInSilence.includes(topic) ||
    survey.others.some((other) => other.running.includes(topic))
  );
}

function causeOf(
  it: Case,
  audience: AudienceKey,
  stored: StoredDefinition | undefined,
): Deviation['cause'] {
  const { memory, survey } = it;
  if (areSame(stored, definitionOf(memory.definitions, audience))) return 'own';
  const isOfOtherLog = survey.others.some((log) =>
    stored ? hasSet(log, stored) : hasRemoved(log, audience, memory),
  );
  if (isOfOtherLog) return 'foreign';
  if (stored?.setAtMs === null) return isOfOtherTimeOrLog(it, stored) ? 'foreign' : 'undated';
  if ((stored?.setAtMs ?? 0) > memory.latestMs) return 'unclaimed';
  if (isRestored(it)) return 'foreign';
  if (stored === undefined) return 'unclaimed';
  // Only a put-back keeps an earlier time. An old server can make one just before the new server has published its claims.
  return hasShown(memory, stored) ? 'own' : 'foreign';
}

/** Whether a server that is starting may have hidden something, which a put-back would show again. */
export function mayReveal({ stored, wanted, cause }: Deviation, survey: Survey): boolean {
  if (cause === 'own' || cause === 'foreign' || wanted === undefined) return false;
  return stored === undefined || mayShowMore({ definitions: [stored] }, wanted, shapesOf(survey));
}

const nameOf = (deviation: Deviation): string =>
  deviation.stored ? textOf(deviation.stored) : JSON.stringify(keyOf(deviation));

export class PutBacks {
  readonly #port: Pick<BridgePort, 'clock' | 'logger'>;
  /** The unclaimed changes that this bridge has undone, by `nameOf`. */
  readonly #unadopted = new Map<string, Unadopted>();

  constructor(port: Pick<BridgePort, 'clock' | 'logger'>) {
    this.#port = port;
  }

  /** To be called after a put-back. */
  note(topic: string, deviations: readonly Deviation[], reason: string): void {
    const { clock, logger } = this.#port;
    const unclaimed = deviations.filter(({ cause }) => cause === 'unclaimed');
    const isFull = this.#unadopted.size + unclaimed.length > UNADOPTED_MAX;
    if (isFull || deviations.some(({ cause }) => cause === 'foreign' || cause === 'undated'))
      return logger.warn(PUT_BACK, { topic, reason });
    logger.info('the bridge has stored the options that the servers of its log want', { topic });
    const sinceMs = clock.monotonicMs();
    for (const deviation of unclaimed)
      if (!this.#unadopted.has(nameOf(deviation)))
        this.#unadopted.set(nameOf(deviation), { deviation, reason, sinceMs });
  }

  /** Forgets the changes that the log has adopted since, and warns of those that it has not adopted in time. */
  review(survey: Survey): void {
    const { clock, logger } = this.#port;
    for (const [name, { deviation, reason, sinceMs }] of this.#unadopted) {
      const { topic, table_name: table, stored } = deviation;
      const accepted = entryOf(survey.own?.accepted, topic)?.definitions;
      const isAdopted = accepted && areSame(stored, definitionOf(accepted, deviation));
      if (!isAdopted && clock.monotonicMs() - sinceMs < DEPLOY_MS) continue;
      this.#unadopted.delete(name);
      if (!isAdopted) logger.warn(NOT_ADOPTED, { topic, table, reason });
    }
  }
}
