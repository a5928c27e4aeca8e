import type { Format, ReceivedAs, SentAs } from '@odradek/client';
import { SchemaMismatch } from '@odradek/client/client-errors';
import { whenKnown } from '@odradek/client/maybe-promise';
import { topic as describe } from '@odradek/client/topic';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { RoomContext } from '../client/front/lazy-store.ts';
import { encodeContent } from '../wire/records.ts';
import type { Caller, Fixed, Mutation, MutationOptions } from './api.ts';
import { NAME_PATTERN, contentOfCall } from './call.ts';
import { predicted } from './predicted.ts';
import { CallPredictor } from './predictor.ts';
import type { Indexes, Table } from '../queries/api.ts';

const OPTIONS: OptionTable<MutationOptions<unknown, unknown, Format, unknown, unknown>> = {
  topic: 'any',
  args: 'any',
  run: 'any',
  version: 'any',
  migrate: 'any',
  '*': 'refused',
};

/**
 * Describes a function that reads and writes the rows and tables of one topic in a room. A page runs it at once as a prediction, and the
 * server decides. Share the result between both. The topic's views predict it from now on, also after a reload.
 *
 * @throws RangeError when the name or an option is invalid
 */
export function mutation<
  In,
  Out,
  const Schema extends Format,
  Result = void,
  I extends Indexes = Indexes,
  U extends Caller = Caller,
>(
  name: string,
  options: MutationOptions<In, Out, Schema, ReceivedAs<Schema>, Result, I, U> & {
    readonly args: Schema;
  },
): Mutation<SentAs<Schema>, Result, ReceivedAs<Schema>, In, Out, Fixed<U>>;
/** Describes a mutation without arguments. */
export function mutation<
  In,
  Out,
  Result = void,
  I extends Indexes = Indexes,
  U extends Caller = Caller,
>(
  name: string,
  options: MutationOptions<In, Out, undefined, void, Result, I, U>,
): Mutation<void, Result, void, In, Out, Fixed<U>>;
export function mutation(
  name: string,
  options: MutationOptions<unknown, unknown, Format | undefined, never, unknown>,
): Mutation {
  checkOptions(`the mutation ${name}`, options, OPTIONS);
  const { topic: table, run, version, migrate } = options;
  const args = describe(name, { value: options.args ?? 'json', version, migrate } as never);
  const problem = problemOf(name, options) ?? (isJson(args) ? undefined : '`args` must be JSON');
  if (problem !== undefined) throw new RangeError(`the mutation ${name}: ${problem}`);
  const { topic = table } = table as Partial<Table>;
  const described: Mutation = {
    ...{ name, topic, table, args: args as Mutation['args'] },
    run: options.args === undefined ? (tx) => run(tx, undefined as never) : (run as never),
    encode: async (sent) => described.encodeNow!(sent),
    encodeNow(sent) {
      if (options.args === undefined && sent !== undefined)
        throw new SchemaMismatch(`${name} has no arguments: give it a schema in \`args\``);
      return whenKnown(contentOfCall(described, sent), (content) => ({
        key: null,
        body: encodeContent(content),
        removed: undefined,
      }));
    },
    onServer: (other) => ({ ...described, run: other }),
  };
  register(described);
  return described;
}

const isJson = ({ value }: Pick<Mutation['topic'], 'value'>): boolean =>
  value.format?.serde === 'json';

function problemOf(
  name: string,
  options: Pick<Mutation, 'topic'> & { readonly run: unknown },
): string | undefined {
  const { topic, run } = options;
  if (!NAME_PATTERN.test(name)) return 'a name has 1 to 100 letters, digits, "_", "." or "-"';
  if (topic?.keep !== 'latest' || topic.hasSets || !isJson(topic))
    return "`topic` must have rows in JSON, with keep: 'latest'";
  return typeof run === 'function' ? undefined : '`run` must be a function';
}

/** The topic brings the code for predictions to its views. So a page without mutations does not load it. */
function register(described: Mutation): void {
  const topic: Mutation['topic'] & { mutations?: Map<string, Mutation> } = described.topic;
  const mutations = (topic.mutations ?? new Map()).set(described.name, described);
  const predictorFor = (room: RoomContext): CallPredictor =>
    new CallPredictor(topic, mutations, room);
  Object.assign(topic, { mutations, predictorFor, predicted });
}
