/** Finds the descendants of an actor by their paths, which stay the same when it is loaded again. */
import type { AnyActorLogic, AnyActorRef, AnyEventObject, AnyStateMachine } from 'xstate';
import type { Path } from '../records/stored-actor.ts';

export interface InnerSnapshot {
  readonly status: string;
  readonly [field: string]: unknown;
}

/** The parts of XState's `Actor` that its types hide. */
export interface InnerActor extends AnyActorRef {
  logic: AnyActorLogic;
  systemId: string | undefined;
  mailbox: { start(): void };
  observers: Set<unknown>;
  eventListeners: Map<string, Set<unknown>>;
  _snapshot: InnerSnapshot;
  _processingStatus: number;
  _syncSnapshot: boolean | undefined;
  _deferred: unknown[];
  _process(event: AnyEventObject): void;
  _send(event: AnyEventObject): void;
  _stop(): void;
}

export type Paths = ReadonlyMap<InnerActor, Path>;

const RUNNING = 1;

export const isRunning = (actor: InnerActor): boolean => actor._processingStatus === RUNNING;

export const isMachine = (logic: AnyActorLogic): logic is AnyStateMachine => 'root' in logic;

export const ROOT: Path = [];

export const childrenOf = (actor: AnyActorRef): Readonly<Record<string, InnerActor | undefined>> =>
  (actor.getSnapshot() as { children?: Record<string, InnerActor> }).children ?? {};

export function pathsOf(root: AnyActorRef): Paths {
  const paths = new Map([[root as InnerActor, ROOT]]);
  for (const [actor, path] of paths)
    for (const [id, child] of Object.entries(childrenOf(actor)))
      if (child !== undefined) paths.set(child, [...path, id]);
  return paths;
}

export const actorAt = (root: AnyActorRef, path: Path): AnyActorRef | undefined =>
  path.reduce<AnyActorRef | undefined>((actor, id) => actor && childrenOf(actor)[id], root);
