/** Brings the calls of this process into the claims of its log (claims.ts), and warns of those that go back to former options. */
import type { Logger } from '@odradek/ports';
import { tablesOf } from '../tables/audience.ts';
import { showsSame } from '../tables/declarations.ts';
import type { Declaration, Declarations, Definition } from '../tables/declarations.ts';
import type { StoredDefinition } from '../tables/declarations.ts';
import { entryOf, storedOf, type Claims, type Survey } from './claims.ts';
import { joining } from './held-calls.ts';
import { stillUnadopted, withHidingMigrations } from './hiding-migrations.ts';
import type { RollCall } from './roll-call.ts';

const IS_HELD =
  'this server has started with earlier options that may show what the present ones hide, or lack a field of a later version: they hold when no running server has wanted the present ones for 10 s';
const NARROWS =
  'this server has started with earlier options that lack a field of the present ones: they hold at once. If it is an old server that has restarted during a deploy, restart a new one after it has gone';
const WIDENS =
  'this server has started with the options of a later version that was rolled back: they hold at once, and may show again what the rollback had taken out. If that must stay hidden, deploy this version without it';

export class OwnClaims {
  readonly #declarations: Declarations;
  readonly #rollCall: RollCall;
  readonly #logger: Logger;

  constructor(declarations: Declarations, rollCall: RollCall, logger: Logger) {
    this.#declarations = declarations;
    this.#rollCall = rollCall;
    this.#logger = logger;
  }

  /** Also makes this process take over the declarations of a later server of its log, or of a later migration. */
  withDeclarations(survey: Survey, topics: readonly string[]): Claims {
    const claims = survey.own ?? { sinceMs: survey.nowMs, topics: {} };
    const changed: [string, Declaration][] = [];
    let { unadopted = [] } = claims;
    for (const topic of topics) {
      const own = this.#declarations.get(topic);
      const claim = entryOf(claims.topics, topic);
      if (own === undefined) continue;
      const isPublished = claim !== undefined && claim.atMs >= own.atMs;
      if (isPublished) this.#declarations.onClaimed(topic);
      const called = isPublished ? claim : this.#joining(topic, own, claim, survey);
      const migrating = withHidingMigrations(called, survey);
      const latest = migrating.declaration;
      unadopted = stillUnadopted(unadopted, migrating, this.#declarations.ownOf(topic)!);
      if (latest !== claim) changed.push([topic, latest]);
      if (JSON.stringify(latest) !== JSON.stringify(own)) this.#declarations.set(topic, latest);
    }
    if (changed.length === 0 && unadopted.length === (claims.unadopted?.length ?? 0)) return claims;
    return { ...claims, topics: { ...claims.topics, ...Object.fromEntries(changed) }, unadopted };
  }

  #joining(
    topic: string,
    own: Declaration,
    claim: Declaration | undefined,
    survey: Survey,
  ): Declaration {
    const called = withEarlierCalls(own, claim, storedOf(survey, topic));
    const mayHold = (it: Definition): boolean => this.#declarations.isStartingWith(it);
    const { declaration, held, narrowing, widening } = joining(called, claim, survey, mayHold);
    this.#rollCall.addHeldCalls(declaration, held);
    if (held.length > 0) this.#logger.warn(IS_HELD, { topic, tables: tablesOf(held) });
    if (narrowing.length > 0) this.#logger.warn(NARROWS, { topic, tables: tablesOf(narrowing) });
    if (widening.length > 0) this.#logger.warn(WIDENS, { topic, tables: tablesOf(widening) });
    return declaration;
  }
}

/** A call that has found its options stored already keeps the time of the log's call that has stored them. */
function withEarlierCalls(
  own: Declaration,
  claim: Declaration | undefined,
  stored: readonly StoredDefinition[],
): Declaration {
  const inForce = (claim?.synced ?? []).filter((said) =>
    stored.some((it) => showsSame(it, said) && it.setAtMs === said.setAtMs),
  );
  return {
    ...own,
    synced: own.synced.map((it) => inForce.find((said) => showsSame(said, it)) ?? it),
  };
}
