/** Describes the structure of a state machine as plain data: its nested states, and the transitions between them. */
import type { AnyStateNode, AnyTransitionDefinition } from 'xstate';

export interface StateShape {
  /** The path from the root, for example "follower.fetching". Empty for the root itself. */
  readonly path: string;
  readonly key: string;
  readonly type: string;
  /** The initial child state. */
  readonly initial: string | null;
  readonly transitions: readonly TransitionShape[];
  readonly states: readonly StateShape[];
}

export interface TransitionShape {
  /** For example "vote.granted" or "after electionTimeout". */
  readonly event: string;
  readonly guard: string | null;
  /** Paths of states. Empty if the transition does not change the state. */
  readonly targets: readonly string[];
}

export const shapeOf = (node: AnyStateNode): StateShape => ({
  path: pathOf(node),
  key: node.key,
  type: node.type,
  initial: node.type === 'compound' ? (node.initial.target?.[0]?.key ?? null) : null,
  transitions: transitionsOf(node),
  states: Object.values(node.states).map(shapeOf),
});

const pathOf = (node: AnyStateNode): string => node.path.join('.');

const transitionsOf = (node: AnyStateNode): readonly TransitionShape[] => {
  const all = new Set<AnyTransitionDefinition>([
    ...[...node.transitions.values()].flat(),
    ...(node.always ?? []),
    ...node.after,
  ]);
  return [...all].map(({ eventType, guard, target }) => ({
    event: eventName(eventType),
    guard: guardName(guard),
    targets: (target ?? []).map(pathOf),
  }));
};

/** Readable names for the events of XState itself. */
const eventName = (type: string): string => {
  if (type === '') return 'always';
  const after = /^xstate\.after\.([^.]+)\./.exec(type);
  if (after !== null) return `after ${after[1]}`;
  if (type.startsWith('xstate.done.actor.')) return 'done';
  if (type.startsWith('xstate.error.actor.')) return 'failed';
  return type.startsWith('xstate.done.state.') ? 'all done' : type;
};

const guardName = (guard: unknown): string | null => {
  if (guard === undefined) return null;
  if (typeof guard === 'string') return guard;
  const { type, name } = guard as { readonly type?: string; readonly name?: string };
  return type ?? name ?? 'a condition';
};
