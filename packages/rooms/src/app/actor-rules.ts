/** Turns an app's kinds of durable actors into topics, and its `send` rules into write rules. */
import { ACTOR_TOPICS, problemOfEvent } from '../records/actors.ts';
import { refuse } from './rules.ts';
import type { ActorEvent, ActorKind, Params, Rule, Sending, User, Write } from './rules.ts';

export function checkedKinds(actors: readonly ActorKind[]): readonly ActorKind[] {
  const isKind = (kind: ActorKind | undefined): boolean =>
    kind?.topics?.events?.name === `${ACTOR_TOPICS}${kind?.name}.events` &&
    typeof kind.forPage === 'function';
  if (!Array.isArray(actors) || !actors.every(isKind))
    throw new RangeError('`actors` must be a list of results of durable()');
  if (new Set(actors.map(({ name }: ActorKind) => name)).size !== actors.length)
    throw new RangeError('two kinds in `actors` have the same name');
  return [...actors];
}

/** The kind whose actors have such rooms. It also takes a pattern. */
export const kindOf = (kinds: readonly ActorKind[], room: string): ActorKind | undefined =>
  kinds.find(({ name }) => room.startsWith(`${name}/`) && room.length > name.length + 1);

export const writeRuleOf =
  (send: Rule<User, Sending<Params<string>>>): Rule<User, Write<unknown, Params<string>>> =>
  (user, { room, params, key, value }) => {
    const problem = key === null ? problemOfEvent(value) : 'an event has no key';
    if (problem !== undefined) return refuse(problem);
    const event = value as ActorEvent;
    // The machine gets the verified sender, so the rule must not see another.
    return send(user, {
      room,
      params,
      event: 'sender' in event ? { ...event, sender: user.id } : event,
    });
  };
