/** Checks an app's handlers, and fills in their defaults. */
import { checkOptions } from '@odradek/ports/options';
import { HANDLER_OPTIONS } from './option-tables.ts';
import type { Handler } from './handler-api.ts';
import type { AnyTopic, CheckedHandler } from './rules.ts';
import { storingTopicOf } from './tables.ts';

const NAME = /^[\w.-]{1,64}$/;
const NUMBER_MAX = 2 ** 31 - 1;

const isName = (name: unknown): boolean => typeof name === 'string' && NAME.test(name);

export function checkedRetired(names: readonly string[]): readonly string[] {
  if (Array.isArray(names) && names.every(isName)) return names;
  throw new RangeError('`retiredHandlers` must be a list of names of handlers');
}

/** `topics` has them by their names in the rules. */
export const checkedHandlers = (
  handlers: Readonly<Record<string, unknown>>,
  topics: ReadonlyMap<string, AnyTopic>,
): CheckedHandler[] =>
  Object.entries(handlers).map(([name, handler]) => {
    const invalid = (problem: string): RangeError => new RangeError(`handlers.${name}: ${problem}`);
    const given = Object(handler) as Handler<string, unknown>;
    const previous: unknown = given.previous ?? false;
    const { from = previous ? 'earliest' : 'latest' } = given;
    const { handle, attempts = 10, concurrency = 16, timeoutMs = 30_000 } = given;
    const topic = topics.get(given.topic);
    if (!isName(name)) throw invalid('a name has 1 to 64 letters, digits, dots or hyphens');
    checkOptions(`handlers.${name}`, given, HANDLER_OPTIONS);
    if (topic === undefined)
      throw invalid(`\`topic\` must be one of ${[...topics.keys()].join(', ')}`);
    if (typeof handle !== 'function') throw invalid('`handle` must be a function');
    const { onErased, formerly } = given;
    if (onErased !== undefined && typeof onErased !== 'function')
      throw invalid('`onErased` must be a function');
    if (formerly !== undefined) {
      const heirs = Object.values(handlers).filter((it) => Object(it).formerly === formerly);
      if (!isName(formerly) || Object.hasOwn(handlers, formerly) || heirs.length > 1)
        throw invalid('`formerly` must be a name that no other handler has or takes over');
    }
    if (from !== 'latest' && from !== 'earliest')
      throw invalid("`from` must be 'latest' or 'earliest'");
    if (typeof previous !== 'boolean') throw invalid('`previous` must be true or false');
    if (previous && storingTopicOf(topic).keep !== 'latest')
      throw invalid("`previous` needs a topic of rows, with keep: 'latest'");
    if (previous && from === 'latest')
      throw invalid("a handler with `previous` must get all rows: leave out from: 'latest'");
    const numbers = { attempts, concurrency, timeoutMs };
    for (const [option, value] of Object.entries(numbers))
      if (!(Number.isInteger(value) && value >= 1 && value <= NUMBER_MAX))
        throw invalid(`\`${option}\` must be a whole number from 1 to ${NUMBER_MAX}`);
    return { name, topic, handle, onErased, formerly, previous, from, ...numbers };
  });
