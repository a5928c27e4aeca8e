/**
 * Asks the app's rules about a user on behalf of an operator. It runs the code that serves pages, but with rule calls,
 * counters and warnings of its own and without quotas. So the real user loses no turn, and a rule that throws on a
 * mistyped user does not look like an outage.
 */
import type { LogFields } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { parentLinkOf } from '../../../app/child-of.ts';
import type { AnyTopic, MatchedRules, User } from '../../../app/rules.ts';
import { storingTopicOf, topicOrTable } from '../../../app/tables.ts';
import type { RoomAccess, RuleVerdict } from '../../../operator/data/api.ts';
import { keyInTable } from '../../../queries/tables.ts';
import { kindOfTopic } from '../../admission/actor-version.ts';
import { parentFinder } from '../../admission/parent-rows.ts';
import { valueForView } from '../../admission/views.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { RuleFailed } from '../../log/writes/write.ts';
import { Counters } from '../../monitoring/counters.ts';
import { RareWarnings } from '../../rare-warnings.ts';
import { viewFor } from '../../readers/select-once.ts';
import type { Services } from '../../services.ts';
import { RuleCalls, type Caller, type Invocation } from '../../users/rule-calls.ts';
import { whyUnreadable } from '../../users/rule-evaluator.ts';

export const REASON_LENGTH_MAX = 1000;

export interface Seen {
  /** Undefined if the whole record is hidden. */
  readonly shown: LogRecord | undefined;
  /** Says why, if `shown` is not the record itself. */
  readonly verdict: RuleVerdict;
}

export interface UserView {
  readonly mayRead: boolean;
  see(record: LogRecord): Seen;
}

/** A view reports its failure only as a warning. */
class CaughtWarnings extends RareWarnings {
  #failure: string | undefined;

  override warn(message: string, { error }: LogFields): void {
    if (error !== undefined)
      this.#failure = `${message}: ${messageOf(error)}`.slice(0, REASON_LENGTH_MAX);
  }

  take(): string | undefined {
    const failure = this.#failure;
    this.#failure = undefined;
    return failure;
  }
}

class WatchedCalls extends RuleCalls {
  last: Invocation | undefined;

  override call<Who extends Caller, What extends Invocation, T>(
    caller: Who,
    invocation: What,
    invoke: (caller: Who, invocation: What) => T | PromiseLike<T>,
  ): T | Promise<T> {
    this.last = invocation;
    return super.call(caller, invocation, invoke);
  }
}

/** `whyRefused` returns undefined if the rule allows. */
export async function verdictOf(
  rule: string,
  whyRefused: () => Promise<string | undefined>,
): Promise<RuleVerdict> {
  try {
    const reason = await whyRefused();
    return { rule, outcome: reason === undefined ? 'allowed' : 'refused', reason };
  } catch (error) {
    if (!(error instanceof RuleFailed)) throw error;
    return {
      rule,
      outcome: 'failed',
      reason: messageOf(error.cause ?? error).slice(0, REASON_LENGTH_MAX),
    };
  }
}

export class RuleTrial {
  readonly services: Services & { readonly ruleCalls: WatchedCalls };
  readonly user: User;
  readonly rules: MatchedRules | undefined;
  readonly #room: string;
  readonly #warnings: CaughtWarnings;

  constructor(real: Services, user: User, room: string) {
    const { app, clock, logger } = real;
    const counters = new Counters([], clock);
    const ruleCalls = new WatchedCalls(app.limits, clock, counters);
    this.#warnings = new CaughtWarnings(logger, clock);
    this.services = { ...real, counters, ruleCalls, warnings: this.#warnings, quotas: undefined };
    this.user = user;
    this.rules = app.rulesOf(room);
    this.#room = room;
  }

  /** Where the rule stands in the app, or would stand. */
  nameOf(kind: 'read' | 'view' | 'write' | 'edit' | 'remove' | 'attach', table?: AnyTopic): string {
    const { app } = this.services;
    const ofRoom = `rooms['${this.rules?.pattern ?? this.#room}']`;
    if (table === undefined) return `${ofRoom}.${kind}`;
    const actor = kindOfTopic(app, table.name);
    if (actor) return kind === 'view' ? `the view of the actor ${actor.name}` : `${ofRoom}.send`;
    const name = app.ruleNames?.get(table.name) ?? table.name;
    return `${ofRoom}.${kind}${/^[a-z_$][\w$]*$/i.test(name) ? `.${name}` : `['${name}']`}`;
  }

  async read(): Promise<RuleVerdict> {
    const { services, user } = this;
    if (this.rules === undefined)
      return { rule: 'rooms', outcome: 'missing', reason: 'no pattern matches this room' };
    return verdictOf(this.nameOf('read'), async () =>
      whyUnreadable({ services, who: user.id }, { user: () => user }, this.#room),
    );
  }

  async access(tables: readonly AnyTopic[]): Promise<RoomAccess> {
    const { rules, services } = this;
    const hasView = ({ name }: AnyTopic): boolean =>
      rules?.view?.has(name) || kindOfTopic(services.app, name)?.options.view !== undefined;
    return {
      read: await this.read(),
      tables: tables.map((table) => ({
        table: table.name,
        view: hasView(table) ? this.nameOf('view', table) : undefined,
        write: rules?.write.has(table.name) ? this.nameOf('write', table) : undefined,
      })),
    };
  }

  /** Asks the read rule first. */
  async viewOf(table: AnyTopic): Promise<UserView> {
    const verdict = await this.read();
    const mayRead = verdict.outcome === 'allowed';
    return { mayRead, see: mayRead ? this.seeing(table) : () => ({ shown: undefined, verdict }) };
  }

  /** For a user who may read the room. */
  seeing(table: AnyTopic): UserView['see'] {
    const view = viewFor(this.services, { room: this.#room, table, user: this.user });
    const rule = this.nameOf('view', table);
    return (record) => {
      const shown = view ? view(record) : record;
      const failure = this.#warnings.take();
      const reason = failure ?? (shown ? undefined : this.#whyParentHides(table, record));
      return {
        shown,
        verdict: { rule, outcome: failure === undefined ? 'refused' : 'failed', reason },
      };
    };
  }

  #whyParentHides(table: AnyTopic, row: LogRecord): string | undefined {
    const link = parentLinkOf(this.rules?.view?.get(table.name));
    if (link === undefined) return undefined;
    const { app, logs } = this.services;
    const { partition } = logs.of(storingTopicOf(table).name, this.#room);
    const parent = parentFinder(partition, this.#room, link)(row, valueForView(table, row));
    if (parent === undefined) return `its parent in ${link.parent.name} does not exist`;
    const { shown, verdict } = this.seeing(topicOrTable(app, link.parent.name)!)(parent);
    return shown ? undefined : `its parent ${keyInTable(parent.key!)} is hidden by ${verdict.rule}`;
  }
}
