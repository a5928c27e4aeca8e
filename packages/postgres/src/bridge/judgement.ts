/** Decides which of the options in the database a log wants for a topic. accepted-options.ts has the rules for a single change. */
import type { AudienceKey } from '../tables/audience.ts';
import { differencesOf, isAmong, isSameAudience, showsSame } from '../tables/declarations.ts';
import { withDeclared, type Declaration, type Definition } from '../tables/declarations.ts';
import { judgeChange, judgeRemoval, type Case } from './accepted-options.ts';
import { entryOf, storedOf, type Claims, type Survey } from './claims.ts';

/** What a log makes of the stored audiences of a topic. */
export interface Judgement {
  readonly wanted: readonly Definition[];
  /** The changes among these that no log has claimed. A removal has no time. */
  readonly unclaimed: readonly (AudienceKey & Pick<Definition, 'setAtMs'>)[];
  /** Why the other changes do not count, unless a declaration is the reason. */
  readonly reasons: readonly string[];
}

export function judgeTopic(it: Case, declaration: Declaration | undefined): Judgement {
  const { topic, memory, survey } = it;
  const stored = storedOf(survey, topic);
  const named = [...(declaration?.synced ?? []), ...(declaration?.ended ?? [])];
  const kept: Definition[] = [];
  const unclaimed: Judgement['unclaimed'][number][] = [];
  const reasons: string[] = [];
  for (const one of stored.filter((each) => !isAmong(named, each))) {
    const earlier = memory.definitions.find((each) => isSameAudience(each, one));
    const verdict = earlier && showsSame(earlier, one) ? 'counts' : judgeChange(it, one);
    if (verdict === 'unclaimed') unclaimed.push(one);
    if (typeof verdict === 'object') reasons.push(verdict.refused);
    const shown = typeof verdict === 'object' ? earlier : one;
    if (shown) kept.push(shown);
  }
  const counting = withDeclared(kept, declaration);
  for (const one of memory.definitions.filter((each) => !isAmong([...named, ...stored], each))) {
    const verdict = judgeRemoval(it, one, stored, counting);
    if (verdict === 'unclaimed') unclaimed.push({ ...one, setAtMs: null });
    if (typeof verdict !== 'object') continue;
    reasons.push(verdict.refused);
    kept.push(one);
  }
  return { wanted: withDeclared(kept, declaration), unclaimed, reasons };
}

/** Whether a log agrees with what the database has for a topic. */
export function wants(log: Claims, topic: string, survey: Survey): boolean {
  const stored = storedOf(survey, topic);
  const accepted = entryOf(log.accepted, topic)?.definitions;
  const declaration = entryOf(log.topics, topic);
  const candidates = accepted
    ? [accepted, withDeclared(accepted, declaration)]
    : [withDeclared(stored, declaration)];
  return candidates.some((wanted) => differencesOf(wanted, stored) === undefined);
}
