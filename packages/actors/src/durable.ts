/** Checks the description of a kind at the start, so that a misspelt option is not ignored. */
import { topic } from '@odradek/client/topic';
import type { AnyEventObject, AnyStateMachine } from 'xstate';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { handleOf } from './handle/handles.ts';
import type { Durable, DurableOptions } from './kind.ts';
import { forPage } from './page/for-page.ts';
import { checkKind, CREATION_OPTIONS, Reference } from './records/address.ts';
import type { StoredActor } from './records/stored-actor.ts';
import { topicsOf } from './records/topics.ts';

const COUNTS = ['version', 'partitions', 'keepEventsMs', 'keepKeysMs'] as const;
const OPTIONS: OptionTable<DurableOptions<AnyStateMachine>> = {
  version: 'any',
  partitions: 'any',
  keepEventsMs: 'any',
  keepKeysMs: 'any',
  input: 'function',
  migrate: 'function',
  removeAfterMs: 'any',
  promises: 'record',
  view: 'any',
  '*': 'refused',
};
const PARTITIONS = 4;
const KEEP_EVENTS_MS = 30 * 86_400_000;

/**
 * Makes an ordinary XState machine a kind of durable actors: one for each id, with every step stored.
 *
 * @param name - letters, digits and hyphens. It names the topics and the rooms of the actors.
 * @throws RangeError when the name or an option is invalid
 */
export function durable<Machine extends AnyStateMachine>(
  name: string,
  machine: Machine,
  options: DurableOptions<Machine> = {},
): Durable<Machine> {
  checkKind(name);
  if (typeof machine?.getStateNodeById !== 'function')
    throw new RangeError(`${name}: a durable actor needs a machine of XState 5`);
  checkDurableOptions(name, options);
  const { partitions = PARTITIONS, keepEventsMs: ms = KEEP_EVENTS_MS } = options;
  const names = topicsOf(name);
  const kind: Durable<Machine> = {
    name,
    machine,
    options,
    topics: {
      events: topic<string, AnyEventObject>(names.events, { partitions, keep: { ms } }),
      state: topic<string, StoredActor>(names.state, { partitions, keep: 'latest' }),
    },
    get: (bus, id) => handleOf(kind, bus, id),
    ref(id, creation) {
      checkOptions('ref', creation, CREATION_OPTIONS);
      return new Reference(name, id, creation, options.version) as never;
    },
    forPage: (topic, record, user) => forPage(kind as Durable, topic, record, user),
  };
  return kind;
}

function checkDurableOptions(name: string, options: DurableOptions<AnyStateMachine>): void {
  checkOptions(name, options, OPTIONS);
  for (const key of COUNTS) {
    const value = options[key] ?? 1;
    if (!Number.isSafeInteger(value) || value < 1)
      throw new RangeError(`${name}: \`${key}\` must be a whole number from 1 on`);
  }
  if (options.view !== undefined && typeof options.view !== 'function')
    throw new RangeError(`${name}: \`view\` must be a function`);
  const { removeAfterMs = 0 } = options;
  if (!Number.isSafeInteger(removeAfterMs) || removeAfterMs < 0)
    throw new RangeError(`${name}: \`removeAfterMs\` must be a whole number from 0 on`);
}
