/**
 * Answers DescribeActors, a request that Odradek adds to Kafka's protocol so that clients can inspect a running broker.
 * The main parts of a broker are actors (running XState state machines), and the response reports the current state of
 * each. A client can also ask for the structure of one state machine.
 */
import {
  ErrorCode,
  type DescribeActorsRequest,
  type describeActorsResponse,
  type Input,
} from '@odradek/protocol';
import type { AnyActorLogic, AnyActorRef, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import type { LiveActor, LiveActors } from '../../actors/live-actor.ts';
import { shapeOf } from './statechart.ts';

/** The maximum number of actors of each kind in a response. The counts include all actors. */
export const DESCRIBED_ACTORS_MAX = 200;
const CONTEXT_CHARS_MAX = 4096;

export const describeActors = (
  actors: LiveActors,
  { kind, name, withMachine }: DescribeActorsRequest,
): Input<typeof describeActorsResponse> => {
  if (withMachine && kind === null)
    return {
      errorCode: ErrorCode.INVALID_REQUEST,
      errorMessage: 'a machine can only be requested with its kind',
      actors: [],
      counts: [],
    };
  const kinds = Object.keys(actors).filter((each) => kind === null || each === kind);
  const described: DescribedActor[] = [];
  const counts: { kind: string; count: number }[] = [];
  let machine: string | null = null;
  for (const each of kinds) {
    let count = 0;
    for (const live of actors[each]!()) {
      if (name !== null && live.name !== name) continue;
      if (withMachine) machine ??= machineOf(live.actor);
      if (count < DESCRIBED_ACTORS_MAX) described.push(describe(each, live, name !== null));
      count += 1;
    }
    counts.push({ kind: each, count });
  }
  return { errorCode: ErrorCode.NONE, actors: described, counts, machine };
};

interface DescribedActor {
  readonly kind: string;
  readonly name: string;
  readonly state: string;
  readonly context: string | null;
}

const describe = (kind: string, { name, actor }: LiveActor, isWhole: boolean): DescribedActor => {
  const { value, context } = actor.getSnapshot() as AnyMachineSnapshot;
  return {
    kind,
    name,
    state: JSON.stringify(value),
    context: isWhole ? contextText(context) : null,
  };
};

const contextText = (context: unknown): string | null => {
  const text = JSON.stringify(context, (_, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value,
  );
  return text === undefined || text.length > CONTEXT_CHARS_MAX ? null : text;
};

const machineOf = (actor: AnyActorRef): string => {
  const { logic } = actor as AnyActorRef & { readonly logic: AnyActorLogic };
  return JSON.stringify(shapeOf((logic as AnyStateMachine).root));
};
