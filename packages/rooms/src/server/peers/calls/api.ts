/** Functions that run on the server that has their room or partition. Without peers they are called directly. */
import type { Owner, Shares } from '../shares/api.ts';
import type { Place } from '../../log/log-port.ts';

export interface InRoom {
  readonly room: string;
}

export type InPartition = Place;

export interface Route {
  /** A call to a `server` resolves with undefined if that leaves the map. */
  readonly to: InRoom | InPartition | { readonly server: Owner };
  /** Calls with the same queue begin in their order, also when they are repeated. They must have the same `to`. */
  readonly queue?: string | undefined;
  /** Set for a write, which ends with `OutcomeUnknown` after two minutes. */
  readonly written?: { readonly topic: string; readonly bytes: number };
}

export interface Attempt {
  /** Whether an earlier one may have had an effect, or may still have it. */
  readonly isRepeated: boolean;
}

/**
 * It must bear being repeated on another server while it still runs. The request and the answer are copied (values.ts).
 * A field of the request may also be an async function of one argument, which runs at the caller.
 */
export type Procedure<Request, Answer> = (request: Request, attempt?: Attempt) => Promise<Answer>;

export type Call<Request, Answer> = (request: Request) => Promise<Answer>;

export interface Calls {
  serve(name: string, procedure: Procedure<never, unknown>): void;
  call(name: string, request: object, route: Route): Promise<unknown>;
  /** This one and its peers. */
  servers(): readonly Owner[];
  /** The server is ready. Until then all calls wait. */
  open(): void;
  close(): void;
}

/**
 * The owner cannot do this, so the caller follows the room and does it itself. A procedure with a queue must throw it
 * synchronously, before a later call begins.
 */
export class OnlyAtCaller extends Error {
  override readonly name = 'OnlyAtCaller';
}

interface Caller {
  readonly calls?: Calls | undefined;
  readonly shares?: Shares | undefined;
}

/** Each of these must be called once for a name, before the server is ready. */
export function routed<Request extends object, Answer>(
  { calls }: Caller,
  name: string,
  procedure: Procedure<Request, Answer>,
  routeOf: (request: Request) => Route,
): Call<Request, Answer> {
  if (calls === undefined) return procedure;
  calls.serve(name, procedure);
  return (request) => calls.call(name, request, routeOf(request)) as Promise<Answer>;
}

export const atRoom = <Request extends InRoom, Answer>(
  caller: Caller,
  name: string,
  procedure: Procedure<Request, Answer>,
): Call<Request, Answer> => routed(caller, name, procedure, ({ room }) => ({ to: { room } }));

/** As `atRoom`, but a server that follows the room does it itself. */
export function atHolder<Request extends InRoom, Answer>(
  caller: Caller,
  name: string,
  procedure: Procedure<Request, Answer>,
): Call<Request, Answer> {
  const call = atRoom(caller, name, procedure);
  return (request) => (caller.shares?.holds(request.room) ? procedure : call)(request);
}

export const atPartition = <Request extends InPartition, Answer>(
  caller: Caller,
  name: string,
  procedure: Procedure<Request, Answer>,
): Call<Request, Answer> =>
  routed(caller, name, procedure, ({ topic, partition }) => ({ to: { topic, partition } }));

/** It waits for each server of the map until that answers or leaves the map. */
export function atAll<Request extends object, Answer>(
  { calls }: Caller,
  name: string,
  procedure: Procedure<Request, Answer>,
): Call<Request, Answer[]> {
  if (calls === undefined) return async (request) => [await procedure(request)];
  calls.serve(name, procedure);
  return async (request) => {
    const asked = calls.servers().map((server) => calls.call(name, request, { to: { server } }));
    return (await Promise.all(asked)).filter((answer) => answer !== undefined) as Answer[];
  };
}
