/** Checks an app's definition at the start, so that a misspelt name does not refuse every write later. */
import { checkNames, checkOptions } from '@odradek/ports/options';
import { splitName } from '../queries/tables.ts';
import { ACTOR_TOPICS } from '../records/actors.ts';
import { problemOfRoom } from '../records/keys.ts';
import { match } from '../records/patterns.ts';
import { parentLinkOf } from './child-of.ts';
import { checkedKinds, kindOf, writeRuleOf } from './actor-rules.ts';
import { checkParents } from './ancestry.ts';
import { checkFiles, checkedRetiredFiles, declaresFiles } from './check-files.ts';
import { checkedHandlers, checkedRetired } from './check-handlers.ts';
import { checkIndexes } from './check-indexes.ts';
import { checkedMutations } from './check-mutations.ts';
import { checkVersions } from './check-versions.ts';
import { limitsOf } from './limits.ts';
import { APP_OPTIONS, ROOM_RULES, STREAM_OPTIONS } from './option-tables.ts';
import type {
  ActorKind,
  AnyTopic,
  App,
  AppOptions,
  FirstPass,
  MatchedRules,
  Params,
  RoomRules,
  StreamRules,
  Topics,
  UninferredUser,
  User,
} from './rules.ts';
import { isEventTable, isTable, storingTopicOf } from './tables.ts';

const STREAM_RULES = ['create', 'close', 'delete', 'fork'];
const KEY = /^[!-~]{32,}$/;
const APP_NAME = /^[a-z0-9-]{1,64}$/;

/**
 * Describes an app with rooms: its topics, who a user is, and what users may read and write. Pass the result to
 * `startBroker`, or export it from the file of `odradek up --app`. Prefer `defineApp` of `odradek/app`, whose types are
 * stricter, unless `topics` has to be a list.
 *
 * @throws RangeError when an option is unknown or invalid
 */
export function defineApp<
  U extends User = UninferredUser,
  const T extends Topics = Topics,
  Patterns extends string = string,
>(options: AppOptions<U, T, Patterns> | FirstPass<U>): App;
export function defineApp(options: AppOptions<User, Topics, string>): App {
  checkOptions('the app', options, APP_OPTIONS);
  const { name = 'app', environment, authenticate, origins = [], backendKeys = [] } = options;
  if (!APP_NAME.test(name))
    throw new RangeError('`name` must have 1 to 64 small letters, digits or hyphens');
  if (environment !== undefined && typeof environment !== 'string')
    throw new RangeError('`environment` must be a string such as "staging"');
  if (typeof authenticate !== 'function') throw new RangeError('`authenticate` must be a function');
  if (!Array.isArray(origins) || origins.some((origin) => typeof origin !== 'string'))
    throw new RangeError('`origins` must be a list such as ["https://app.example.org"]');
  if (
    !Array.isArray(backendKeys) ||
    !backendKeys.every((key) => typeof key === 'string' && KEY.test(key))
  )
    throw new RangeError(
      '`backendKeys` must be a list of secrets, each of at least 32 printable ASCII characters',
    );
  const topics = topicsByRuleName(options.topics);
  const stored = storingTopics([...topics.values()]);
  const tables = [...topics.values()].filter(isTable);
  const actors = checkedKinds(options.actors ?? []);
  const ofActors = actors.flatMap(({ topics: { events, state } }) => [events, state]);
  const mutations = checkedMutations(options.rooms ?? {}, [...stored, ...tables]);
  const patterns = Object.entries(options.rooms ?? {}).map(([pattern, rules]) => ({
    pattern,
    parts: partsOf(pattern),
    rules: checkedRules(pattern, rules as RoomRules<User, Params<string>, Topics>, topics, actors),
  }));
  if (patterns.length === 0) throw new RangeError('`rooms` must have at least one pattern');
  return {
    name,
    topics: new Map([...stored, ...ofActors].map((topic) => [topic.name, topic])),
    tables: new Map(tables.map((table) => [table.name, table])),
    viewed: Object.fromEntries(
      patterns.map(({ pattern, rules }) => [pattern, [...rules.view!.keys()]]),
    ),
    links: patterns.flatMap(({ pattern, rules }) =>
      [...(rules.view ?? [])].flatMap(([child, view]) => {
        const link = parentLinkOf(view);
        return link ? [{ pattern, parent: link.parent.name, child, field: link.field }] : [];
      }),
    ),
    actors,
    mutations,
    mutatedTopics: new Set(Array.from(mutations.values(), ({ topic }) => topic.name)),
    writtenTopics: new Set(
      patterns.flatMap(({ rules }) => Array.from(rules.write.keys(), (it) => splitName(it)[0])),
    ),
    authenticate,
    origins,
    environment: environment || undefined,
    limits: limitsOf(options.limits),
    handlers: checkedHandlers(options.handlers ?? {}, topics),
    retiredHandlers: checkedRetired(options.retiredHandlers ?? []),
    backendKeys,
    hasStreams: patterns.some(({ rules }) => rules.streams !== undefined),
    hasFiles: [...stored, ...tables].some(declaresFiles),
    retiredFiles: checkedRetiredFiles(options.retiredFiles ?? false, [...stored, ...tables]),
    patterns: Object.keys(options.rooms),
    ruleNames: new Map(Array.from(topics, ([ruleName, topic]) => [topic.name, ruleName])),
    rulesOf(room) {
      for (const { pattern, parts, rules } of patterns) {
        const params = match(parts, room);
        if (params === undefined) continue;
        const { read, view, write, edit, remove, mutations, presence, signals, streams } = rules;
        return {
          read,
          view,
          write,
          edit,
          remove,
          attach: rules.attach,
          mutations,
          presence,
          signals,
          streams,
          params,
          pattern,
        };
      }
      return undefined;
    },
  };
}

/** Whether a value is a result of `defineApp`, also of another copy of this package. */
export const isApp = (value: unknown): value is App =>
  typeof (value as Partial<App> | undefined)?.rulesOf === 'function';

function topicsByRuleName(topics: Topics | undefined): ReadonlyMap<string, AnyTopic> {
  const entries = Object.entries(topics ?? {}) as [string, AnyTopic][];
  const names = new Set<string>();
  for (const [, topic] of entries) {
    checkTopic(topic);
    if (names.has(topic.name)) throw new RangeError(`\`topics\` has ${topic.name} twice`);
    names.add(topic.name);
  }
  return new Map(
    entries.map(([name, topic]) => [Array.isArray(topics) ? topic.name : name, topic]),
  );
}

function checkTopic(topic: AnyTopic): void {
  if (typeof topic?.value?.decode !== 'function')
    throw new RangeError('`topics` must contain results of topic() or table()');
  if ('serde' in topic.value && typeof topic.value.serde?.deserialize !== 'function')
    throw new RangeError(
      `${topic.name}: \`value\` must be a whole schema such as z.object({ … }), a serde, 'json', 'string' or 'bytes'`,
    );
  if (topic.name.startsWith(ACTOR_TOPICS))
    throw new RangeError(`${topic.name} belongs to durable actors: list their kind in \`actors\``);
  if (topic.key.format?.serde !== 'string')
    throw new RangeError(`${topic.name}: the keys of a topic with rooms must be strings`);
  checkVersions(topic);
  checkIndexes(topic);
  checkFiles(topic);
  const hasFields = topic.keep === 'latest' && topic.value.format?.serde === 'json';
  if (topic.merge !== undefined && (topic.merge !== 'fields' || !hasFields))
    throw new RangeError(
      `${topic.name}: \`merge\` can only be 'fields', for JSON with keep: 'latest'`,
    );
  if (isTable(topic)) checkTopic(topic.topic);
}

function storingTopics(listed: readonly AnyTopic[]): AnyTopic[] {
  const topics = new Map<string, AnyTopic>();
  for (const topic of listed.map(storingTopicOf)) {
    if ((topics.get(topic.name) ?? topic) !== topic)
      throw new RangeError(`\`topics\` and their tables have two descriptions of ${topic.name}`);
    topics.set(topic.name, topic);
  }
  return [...topics.values()];
}

function checkedRules(
  pattern: string,
  rules: RoomRules<User, Params<string>, Topics>,
  topics: ReadonlyMap<string, AnyTopic>,
  actors: readonly ActorKind[],
): Omit<MatchedRules, 'params'> {
  const subject = `rooms['${pattern}']`;
  checkOptions(subject, rules, ROOM_RULES);
  const { read, write = {}, send, attach, presence = false, signals = presence } = rules;
  checkNames(`${subject}.write`, write, [...topics.keys()]);
  if ([read, ...Object.values(write)].some((rule) => typeof rule !== 'function'))
    throw new RangeError(`${subject}: \`read\` and the rules in \`write\` must be functions`);
  if (typeof presence !== 'boolean' || !['boolean', 'function'].includes(typeof signals))
    throw new RangeError(
      `${subject}: \`presence\` must be true or false, \`signals\` that or a rule`,
    );
  if (attach !== undefined && typeof attach !== 'function')
    throw new RangeError(`${subject}: \`attach\` must be a function`);
  const ofEvents = Object.keys(write).find((name) => isEventTable(topics.get(name)!));
  if (ofEvents !== undefined)
    throw new RangeError(
      `${subject}.write.${ofEvents}: users add to a table of events only through a mutation`,
    );
  const byTopic = Object.entries(write).map(
    ([name, rule]) => [topics.get(name)!.name, rule!] as const,
  );
  if (send !== undefined) {
    const kind = kindOf(actors, pattern);
    if (kind === undefined || typeof send !== 'function')
      throw new RangeError(
        `${subject}: \`send\` must be a function, in a pattern such as 'KIND/:id' for a kind in \`actors\``,
      );
    byTopic.push([kind.topics.events.name, writeRuleOf(send)]);
  }
  const streams = checkedStreams(`${subject}.streams`, rules.streams);
  const mutations = new Set(rules.mutations?.map(({ name }) => name));
  const edit = checkedChanges(`${subject}.edit`, rules.edit, topics);
  const remove = checkedChanges(`${subject}.remove`, rules.remove, topics);
  const view = checkedViews(`${subject}.view`, rules.view, topics);
  checkParents(`${subject}.view`, view, topics);
  return {
    read,
    view,
    write: new Map(byTopic),
    edit,
    remove,
    attach,
    mutations,
    presence,
    signals,
    streams,
  };
}

function checkedViews(
  subject: string,
  rules: object = {},
  topics: ReadonlyMap<string, AnyTopic>,
): NonNullable<MatchedRules['view']> {
  if (typeof rules !== 'object' || rules === null)
    throw new RangeError(`${subject} must have a rule for each topic`);
  checkNames(subject, rules, [...topics.keys()]);
  return new Map(
    Object.entries(rules).map(([name, rule]) => {
      const topic = topics.get(name)!;
      if (typeof rule !== 'function' || topic.keep !== 'latest' || topic.hasSets)
        throw new RangeError(
          `${subject}.${name} must be a function, for a topic of rows or a table`,
        );
      return [topic.name, rule];
    }),
  );
}

function checkedChanges(
  subject: string,
  rules: object = {},
  topics: ReadonlyMap<string, AnyTopic>,
): NonNullable<MatchedRules['edit']> {
  if (typeof rules !== 'object') throw new RangeError(`${subject} must have a rule for each topic`);
  checkNames(subject, rules, [...topics.keys()]);
  return new Map(
    Object.entries(rules).map(([name, rule]) => {
      const topic = topics.get(name)!;
      if (typeof rule !== 'function' || topic.keep === 'latest')
        throw new RangeError(`${subject}.${name} must be a function, for a topic of events`);
      return [topic.name, rule];
    }),
  );
}

function checkedStreams(
  subject: string,
  streams: boolean | StreamRules<User, Params<string>> = false,
): MatchedRules['streams'] {
  if (typeof streams === 'boolean') return streams ? {} : undefined;
  if (typeof streams !== 'object' || streams === null)
    throw new RangeError(`${subject} must be true, false or an object with rules`);
  checkOptions(subject, streams, STREAM_OPTIONS);
  const { cache = 'private', ...rules } = streams;
  if (Object.values(rules).some((rule) => rule !== undefined && typeof rule !== 'function'))
    throw new RangeError(`${subject}: ${STREAM_RULES.join(', ')} must be functions`);
  if (cache !== 'public' && cache !== 'private')
    throw new RangeError(`${subject}: \`cache\` must be 'public' or 'private'`);
  return { ...streams };
}

function partsOf(pattern: string): readonly string[] {
  const problem = pattern.includes('*') ? 'use :name instead of *' : problemOfRoom(pattern);
  if (problem !== undefined) throw new RangeError(`rooms['${pattern}']: ${problem}`);
  return pattern.split('/');
}
