/**
 * A test helper that builds a table of how a state machine reacts to each event in each state. Tests compare the whole
 * table with an expected one, so a state that is added to the machine must also be added to the test.
 */
import { transition } from 'xstate';
import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  EventObject,
  StateValue,
} from 'xstate';

/**
 * What a state machine reacts to: an event (with the context in which it occurs), the result of the actor that the
 * state invokes, or its timer.
 */
export type Stimulus =
  | { readonly event: EventObject; readonly context?: object }
  | { readonly done: unknown }
  | { readonly rejected: unknown }
  | 'timeout';

/**
 * By state, then by event: the next state, or 'stays' if the event has an effect but does not change the state. There
 * is no entry if the state ignores the event, or if the event cannot occur in that state.
 */
export type Outcomes = Readonly<Record<string, Readonly<Record<string, string>>>>;

export function outcomesOf(
  machine: AnyStateMachine,
  context: object,
  stimuli: Readonly<Record<string, Stimulus>>,
): Outcomes {
  const table: Record<string, Record<string, string>> = {};
  for (const node of leavesOf(machine.root)) {
    const row: Record<string, string> = {};
    for (const [name, stimulus] of Object.entries(stimuli)) {
      const event = eventFor(node, stimulus);
      if (event === undefined) continue;
      const changed =
        typeof stimulus === 'object' && 'event' in stimulus ? stimulus.context : undefined;
      const before = machine.resolveState({
        value: valueOf(node.path),
        context: { ...context, ...changed },
      }) as AnyMachineSnapshot;
      const outcome = outcomeOf(machine, before, event);
      if (outcome !== undefined) row[name] = outcome;
    }
    table[node.path.join('.')] = row;
  }
  return table;
}

/** Returns undefined if the event cannot occur in this state. */
function eventFor(node: AnyStateNode, stimulus: Stimulus): EventObject | undefined {
  if (stimulus === 'timeout') {
    const [timer] = node.after;
    return timer === undefined ? undefined : { type: timer.eventType };
  }
  if ('event' in stimulus) return stimulus.event;
  const [invoked] = node.invoke;
  if (invoked === undefined) return undefined;
  const { id: actorId } = invoked;
  const event =
    'done' in stimulus
      ? { type: `xstate.done.actor.${actorId}`, output: stimulus.done, actorId }
      : { type: `xstate.error.actor.${actorId}`, error: stimulus.rejected, actorId };
  return event;
}

/** Returns undefined if the event is ignored. */
function outcomeOf(
  machine: AnyStateMachine,
  before: AnyMachineSnapshot,
  event: EventObject,
): string | undefined {
  if (before.status !== 'active') return undefined;
  const [after, actions] = transition(machine, before, event as never);
  const next = after as AnyMachineSnapshot;
  const name = textOf(next.value as StateValue);
  if (name !== textOf(before.value as StateValue)) return name;
  return actions.length > 0 || next.context !== before.context ? 'stays' : undefined;
}

const leavesOf = (node: AnyStateNode): readonly AnyStateNode[] => {
  const inner = Object.values(node.states) as AnyStateNode[];
  return inner.length === 0 ? [node] : inner.flatMap(leavesOf);
};

const valueOf = ([first, ...rest]: readonly string[]): StateValue =>
  rest.length === 0 ? first! : { [first!]: valueOf(rest) };

const textOf = (value: StateValue): string => {
  if (typeof value === 'string') return value;
  const [[key, inner]] = Object.entries(value) as [[string, StateValue]];
  return `${key}.${textOf(inner)}`;
};
