/** The action that writes a record. It is a plain action, so XState leaves it out of a predicted transition. */
import type { Bus, OutgoingMessage, Topic } from '@odradek/client';
import { MESSAGE_OPTIONS, toRecord } from '@odradek/client/outgoing';
import type { ActionArgs, AnyActorRef, AnyMachineSnapshot, EventObject } from 'xstate';
import type { MachineContext, ParameterizedObject } from 'xstate';
import { checkOptions, pickOptions, type OptionTable } from '@odradek/ports/options';
import { outletOf } from '../step/outlet.ts';

/** What `publish` writes. */
export interface PublishedMessage<K, V> extends OutgoingMessage<K, V> {
  /** The room to write into. `key` is then the key within the room. */
  readonly room?: string;
}

/** The event for a machine whose record could not be written. A durable actor never gets it. */
export interface PublishFailed {
  readonly type: 'publish.failed';
  readonly topic: string;
  readonly message: PublishedMessage<unknown, unknown>;
  readonly error: unknown;
}

/** A bus, a room, or whatever has rooms: a client of rooms, or the app's broker. */
export type PublishTarget =
  | Pick<Bus, 'send'>
  | { publish(to: never, message: never): Promise<unknown> }
  | { room(name: string): unknown };

/** The options of `publish`. */
export interface PublishOptions<Args> {
  /** Where the machine has its bus or its room. By default that is `context.bus`. A durable actor needs neither. */
  readonly via?: (args: Args) => PublishTarget;
}

const PUBLISH_OPTIONS: OptionTable<PublishOptions<unknown>> = { via: 'function' };

const messageOptions = (): OptionTable<PublishedMessage<unknown, unknown>> => ({
  ...MESSAGE_OPTIONS,
  room: 'string',
});

type AnyTopic = Topic<unknown, unknown, unknown, unknown> | string;
type AnyMessage = PublishedMessage<unknown, unknown>;
type Write = (to: AnyTopic, message: AnyMessage) => Promise<unknown>;

/** All that a target may have. */
interface Writer {
  readonly send?: Write;
  readonly publish?: Write;
  readonly room?: (name: string) => Writer;
  readonly outbox?: unknown;
  readonly name?: string;
}

/**
 * Returns an action that writes a record to a topic, or into a room.
 *
 * - In a durable actor the record is stored with the step, exactly once. The topic must exist.
 * - Any other machine writes with its bus or room, and does not wait. A page with a server uses its outbox. After a
 *   failure the machine gets the event `publish.failed`. If it cannot take that event, it fails with the error.
 *
 * @param to - a result of `topic()`, or the name of a topic with JSON values
 * @param message - the message, or a function that makes it
 */
export function publish<
  K,
  V,
  Context extends MachineContext,
  Cause extends EventObject,
  Params extends ParameterizedObject['params'] | undefined,
  Event extends EventObject,
>(
  to: Topic<K, V, unknown, unknown> | string,
  message:
    | PublishedMessage<NoInfer<K>, NoInfer<V>>
    | ((
        args: ActionArgs<Context, Cause, Event>,
        params: Params,
      ) => PublishedMessage<NoInfer<K>, NoInfer<V>>),
  options: PublishOptions<ActionArgs<Context, Cause, Event>> = {},
): (args: ActionArgs<Context, Cause, Event>, params: Params) => void {
  checkOptions('publish', options, PUBLISH_OPTIONS);
  const { via } = options;
  const topic = typeof to === 'string' ? to : to.name;
  const table = messageOptions();
  return function publish(args, params) {
    const made = typeof message === 'function' ? message(args, params) : message;
    checkOptions('the message of publish', made, table);
    const outlet = outletOf(args.self);
    if (outlet !== undefined) {
      const record = toRecord(to, pickOptions(made, MESSAGE_OPTIONS));
      // The host awaits it only if the rest of the step succeeds.
      if (record instanceof Promise) record.catch(() => {});
      return outlet.publish({ topic, record, room: made.room });
    }
    const target: unknown = via === undefined ? args.context['bus'] : via(args);
    write((target ?? {}) as Writer, to as AnyTopic, made).catch((error: unknown) =>
      fail(args.self, { type: 'publish.failed', topic, message: made, error }),
    );
  };
}

/** Throws at once if the target does not fit, because that is a mistake in the machine. */
function write(target: Writer, to: AnyTopic, { room, ...message }: AnyMessage): Promise<unknown> {
  if (room !== undefined) {
    const inRoom = target.room?.(room) ?? target;
    if (inRoom.name === room && inRoom.publish !== undefined) return inRoom.publish(to, message);
    throw new TypeError(
      `\`publish\` cannot reach the room ${room}: \`context.bus\` or the result of \`via\` must have rooms`,
    );
  }
  const method = target.outbox === undefined ? (target.send ?? target.publish) : target.publish;
  if (method !== undefined) return method.call(target, to, message);
  throw new TypeError(
    target.room === undefined
      ? 'outside a durable actor, `publish` needs `context.bus` or the option `via`'
      : 'this bus has only rooms: give the message of `publish` a `room`',
  );
}

function fail(self: AnyActorRef, event: PublishFailed): void {
  const { error } = event;
  const snapshot = self.getSnapshot() as AnyMachineSnapshot;
  // Nobody is left to tell, so it becomes an unhandled rejection.
  if (snapshot.status !== 'active') throw error;
  self.send(snapshot.can(event) ? event : { type: 'xstate.error.actor.publish', error });
}
