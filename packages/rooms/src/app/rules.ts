/** The types of what an app's author writes: who a user is, and what the user may do in a room. */
import type { Topic } from '@odradek/client';
import type { FileRef } from '../files/reference.ts';
import type { Mutation } from '../mutations/api.ts';
import type { FieldOf, Table } from '../queries/api.ts';
import type { ChangeHandler, Handler } from './handler-api.ts';
import type { LimitOptions, Limits } from './limits.ts';
import type { ActorRecord, ShownRecord } from '../records/actors.ts';
import type { Refusal } from './refusal.ts';
import type { User } from './user.ts';

export { refuse } from './refusal.ts';
export type { Refusal, User };

/** Only `true` allows. A rule that throws decides nothing, and is asked again later. */
export type Verdict = boolean | Refusal | undefined | null;

/** A function of the app that allows or refuses something. */
export type Rule<U, Subject> = (user: U, subject: Subject) => Verdict | PromiseLike<Verdict>;

/** The parameters of a pattern: `{ id: string }` for 'team/:id'. */
export type Params<Pattern extends string> = string extends Pattern
  ? Readonly<Record<string, string>>
  : { readonly [Name in ParamNames<Pattern>]: string };

type ParamNames<Pattern extends string> = Pattern extends `${infer First}/${infer Rest}`
  ? ParamNames<First> | ParamNames<Rest>
  : Pattern extends `:${infer Name}`
    ? Name
    : never;

/** What a write rule decides about. */
export interface Write<Value, P> {
  readonly room: string;
  readonly params: P;
  readonly key: string | null;
  /** Lifted to the topic's version, and checked by its schema. Changed fields are already merged into the row. Null deletes a row. */
  readonly value: Value;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  /** The row that the write replaces. No other page's write comes between the two. Undefined for events and new rows. */
  readonly previous:
    | {
        readonly value: NonNullable<Value>;
        /** Who has written it last. */
        readonly author: string | null;
        readonly timestampMs: number;
        /** Set if the row does not fit the topic. `value` is then its unchecked JSON, or an empty object. */
        readonly problem?: string;
      }
    | undefined;
}

/** What a view decides about. */
export interface ViewedRow<Value, P> {
  readonly room: string;
  readonly params: P;
  readonly key: string;
  /** Lifted to the topic's version, and checked by its schema. The calls for all users share it: do not change it. */
  readonly value: Value;
  /** Who has written it last. */
  readonly author: string | null;
}

/** Unlike `string`, it makes TypeScript keep the names that a rule without parameters returns. */
type AnyField = '' | (string & {});

/** The fields that a row may lack. */
export type OptionalFieldOf<Row> = unknown extends Row
  ? AnyField
  : Row extends unknown
    ? { [Field in keyof Row]-?: {} extends Pick<Row, Field> ? Field : never }[keyof Row] & string
    : never;

/**
 * What a user sees of a row: all, nothing, or some of its fields, by the names under which they are written. A page
 * checks what it gets with the same schema, so each hidden field must be optional in it. `reviewedVersion` declares
 * that users may see what the migrations up to this version compute from hidden fields, which ends the server's warning.
 */
export type Visibility<Row = unknown> =
  | boolean
  | {
      readonly only: readonly (unknown extends Row ? AnyField : FieldOf<Row>)[];
      readonly except?: undefined;
      readonly reviewedVersion?: number;
    }
  | {
      readonly except: readonly OptionalFieldOf<Row>[];
      readonly only?: undefined;
      readonly reviewedVersion?: number;
    };

/** It must answer at once, and from its arguments alone. If it throws, the row is hidden. */
export type ViewRule<U, P, In = unknown, Out = In> = (
  user: U,
  row: ViewedRow<Out, P>,
) => Visibility<In>;

/** What a rule for removing an event decides about. */
export interface Removal<Value, P> {
  readonly room: string;
  readonly params: P;
  /** The event, with the value of its last edit. Its author and its time never change. */
  readonly previous: NonNullable<Write<Value, P>['previous']> & { readonly key: string | null };
}

/** What a rule for editing an event decides about. */
export interface Edit<Value, P> extends Removal<Value, P> {
  readonly value: Value;
}

/** What a rule for files decides about. */
export interface Attaching<P> {
  readonly room: string;
  readonly params: P;
  readonly file: FileRef;
}

/** An event for a durable actor. A page can send any fields, so they have no types: the rule has to check them. */
export interface ActorEvent {
  readonly type: string;
  readonly [field: string]: unknown;
}

/** What a rule for the events of a durable actor decides about. */
export interface Sending<P> {
  readonly room: string;
  readonly params: P;
  readonly event: ActorEvent;
}

/** A result of `durable()`. */
export interface ActorKind {
  readonly name: string;
  readonly topics: { readonly events: AnyTopic; readonly state: AnyTopic };
  readonly options: { readonly version?: number; readonly view?: unknown };
  /** Never throws. It needs the user only if the kind has a view. */
  readonly forPage: (topic: string, record: ActorRecord, user: User | undefined) => ShownRecord;
}

/** What a rule for signals decides about. */
export interface SignalOf<P> {
  readonly room: string;
  readonly params: P;
  readonly name: string;
  readonly data: unknown;
}

/** A room in one topic, as a rule for streams gets it. */
export interface StreamOf<P> {
  readonly room: string;
  readonly params: P;
  readonly topic: string;
}

/** What a rule for the creation of a stream decides about. */
export interface NewStream<P> extends StreamOf<P> {
  readonly contentType: string;
  readonly ttlSeconds: number | undefined;
  readonly expiresAtMs: number | undefined;
}

/** What users may do with a room over HTTP, besides what `read` and `write` allow. What no rule allows is refused. */
export interface StreamRules<U, P> {
  /** Without this rule every room is a stream. With it, a room without records is not found until it is created. */
  readonly create?: Rule<U, NewStream<P>>;
  /** A closed stream takes no more records from any user. */
  readonly close?: Rule<U, StreamOf<P>>;
  /** Deletes the room's records in the topic, for everybody. */
  readonly delete?: Rule<U, StreamOf<P>>;
  /** Gets the source of a fork. Whoever may read the fork can read what it has inherited. */
  readonly fork?: Rule<U, StreamOf<P>>;
  /**
   * With 'public', a CDN may keep responses and give them to anybody.
   *
   * @defaultValue 'private'
   */
  readonly cache?: 'public' | 'private';
}

// oxlint-disable-next-line typescript/no-explicit-any -- a list of topics does not tell which name has which values
type Unchecked = any;

/** A result of `topic()`. */
export type AnyTopic = Topic<Unchecked, Unchecked, unknown, unknown>;

/** With an object, TypeScript knows the values in the write rules. The rules then have the names of its properties. */
export type Topics = readonly AnyTopic[] | Readonly<Record<string, AnyTopic>>;

type WriteRules<U, P, T extends Topics> = T extends readonly AnyTopic[]
  ? Readonly<Record<string, Rule<U, Write<Unchecked, P>>>>
  : {
      readonly [Name in keyof T]?: Rule<
        U,
        Write<T[Name] extends Topic<Unchecked, Unchecked, unknown, infer Value> ? Value : never, P>
      >;
    };

type ChangeRules<U, P, T extends Topics, Omitted extends 'value'> = T extends readonly AnyTopic[]
  ? Readonly<Record<string, Rule<U, Omit<Edit<Unchecked, P>, Omitted>>>>
  : {
      readonly [Name in keyof T]?: Rule<
        U,
        Omit<
          Edit<
            T[Name] extends Topic<Unchecked, Unchecked, unknown, infer Value> ? Value : never,
            P
          >,
          Omitted
        >
      >;
    };

type RowsOf<T, Name> = T extends readonly AnyTopic[]
  ? [unknown, Unchecked]
  : T[Name & keyof T] extends Topic<Unchecked, infer In, unknown, infer Out>
    ? [Exclude<In, null>, Exclude<Out, null>]
    : never;

type ViewRules<U, P, T extends Topics> = {
  readonly [Name in (T extends readonly AnyTopic[] ? string : keyof T) & string]?: ViewRule<
    U,
    P,
    RowsOf<T, Name>[0],
    RowsOf<T, Name>[1]
  >;
};

/** A mutation that can run for users of the type `U`. */
type MutationFor<U> = Mutation & { readonly accepts?: (user: U & User) => void };

/** The rules of all rooms that match a pattern. What no rule allows is refused. */
export interface RoomRules<U, P, T extends Topics> {
  /** Whether the user may read all topics in this room. Writes, presence and signals need this right, too. */
  readonly read: Rule<U, P>;
  /** For a topic of rows or a table, what a reader sees of each row. Without a rule of its own, a table shows all. */
  readonly view?: ViewRules<U, P, T>;
  /** A rule for each topic or table to which pages may write. It may be asked more than once for the same write. */
  readonly write?: WriteRules<U, P, T>;
  /** A rule for each topic whose events pages may edit. The new value must pass the topic's `write` rule, too. */
  readonly edit?: ChangeRules<U, P, T, never>;
  /** A rule for each topic whose events pages may remove. */
  readonly remove?: ChangeRules<U, P, T, 'value'>;
  /** Which new files users may bring into the room, in addition to what `write` or a mutation decides. By default, any. */
  readonly attach?: Rule<U, Attaching<P>>;
  /** The mutations that readers may call. Each decides by itself: the rules in `write` do not apply to its rows. */
  readonly mutations?: readonly MutationFor<U>[];
  /** Which events pages may send to the durable actor of this room. The pattern must begin with the name of its kind. */
  readonly send?: Rule<U, Sending<P>>;
  /** Whether readers may show that they are here. */
  readonly presence?: boolean;
  /** Whether readers may send signals. By default they may if `presence` is true. */
  readonly signals?: boolean | Rule<U, SignalOf<P>>;
  /** Opens the room's topics of events over HTTP, as Durable Streams. */
  readonly streams?: boolean | StreamRules<U, P>;
}

type AnyHandler<Name, Value> = Handler<Name, Value> | ChangeHandler<Name, Value>;

type HandlerOf<T extends Topics> = T extends readonly AnyTopic[]
  ? AnyHandler<string, Unchecked>
  : {
      [Name in keyof T]: AnyHandler<
        Name,
        T[Name] extends Topic<Unchecked, Unchecked, unknown, infer Value> ? Value : never
      >;
    }[keyof T];

/** A handler with its defaults. */
export interface CheckedHandler
  extends
    Required<Omit<Handler<AnyTopic, unknown>, 'onErased' | 'formerly' | 'previous'>>,
    Pick<Handler<AnyTopic, unknown>, 'onErased' | 'formerly'> {
  readonly name: string;
  readonly previous: boolean;
}

/** The standard `Request` with which the page has opened its WebSocket. */
// oxlint-disable-next-line no-restricted-globals -- only its type, in the program of the app
export type AppRequest = typeof globalThis extends { Request: { prototype: infer Standard } }
  ? Standard
  : { readonly url: string; readonly headers: { get(name: string): string | null } };

/** What a page has passed as `credentials`. */
export interface Login {
  /** Not verified. It is also in the request's header `Authorization`. */
  readonly token: string | undefined;
  /** The claims of the token, if the server is configured to verify tokens and has verified it. */
  readonly claims: Readonly<Record<string, unknown>> | undefined;
}

/** The options of `defineApp`. */
export interface AppOptions<U extends User, T extends Topics, Patterns extends string> {
  /**
   * Keeps the internal topics of several apps on one cluster apart.
   *
   * @defaultValue 'app'
   */
  readonly name?: string;
  /** The topics of the rooms, and their tables. Missing topics are created. A table brings its topic along. */
  readonly topics?: T;
  /** The kinds of durable actors that pages use. The actor `42` of the kind `order` is the room `order/42`. */
  readonly actors?: readonly ActorKind[];
  /** Says who has opened a connection. Undefined refuses. It is asked again on `recheck`, and from time to time. */
  readonly authenticate: (
    request: AppRequest,
    login: Login,
  ) => U | undefined | null | PromiseLike<U | undefined | null>;
  /** Rules by pattern. `:name` matches one part between slashes. The first pattern that matches a room applies. */
  readonly rooms: {
    readonly [Pattern in Patterns]: RoomRules<NoInfer<U>, NoInfer<Params<Pattern>>, NoInfer<T>>;
  };
  /** By their names, under which the servers remember how far each has come. */
  readonly handlers?: Readonly<Record<string, HandlerOf<NoInfer<T>>>>;
  /** The names of handlers that the app has dropped. The servers forget their backlog and their failures. */
  readonly retiredHandlers?: readonly string[];
  /** The app has dropped `files` for good, and you have deleted its stored files. Erasures no longer wait for them. */
  readonly retiredFiles?: boolean;
  /** Secrets of at least 32 characters, with which backends in other languages write and call `recheck` over HTTP. */
  readonly backendKeys?: readonly string[];
  /** The origins of other sites whose pages may connect. Pages from the server's own origin always may. */
  readonly origins?: readonly string[];
  /**
   * Makes a copy of an app's data, such as staging from a backup, another app for pages. Set it only in the copy: after a
   * change, pages refuse their unsent writes with `OtherApp`.
   */
  readonly environment?: string | undefined;
  readonly limits?: LimitOptions;
}

/** The user's type in `defineApp` as long as TypeScript has not inferred it from `authenticate`. */
export interface UninferredUser extends User {
  /** Exists only in the type. */
  readonly uninferred?: never;
}

/**
 * Lets a call of `defineApp` through the first of TypeScript's two passes. That pass skips each function that has a
 * parameter without a type, such as `authenticate: (request) => …`, so it does not know the user's type yet. It would
 * refuse a named rule such as `(user: Account) => …`, and never begin the second pass, which checks everything.
 *
 * A skipped function fits every signature, but no real `authenticate` fits this one. So only the first pass is affected.
 */
export type FirstPass<U> = keyof U extends keyof UninferredUser
  ? 'uninferred' extends keyof U
    ? { readonly authenticate: new () => never }
    : never
  : never;

/** The rules of one room, with those for a topic by its name, and for a table by `TOPIC/TABLE`. */
export interface MatchedRules {
  /** The key in `rooms` that has matched. */
  readonly pattern?: string;
  readonly params: Params<string>;
  readonly read: Rule<User, Params<string>>;
  readonly write: ReadonlyMap<string, Rule<User, Write<unknown, Params<string>>>>;
  readonly view?: ReadonlyMap<string, ViewRule<User, Params<string>>> | undefined;
  readonly edit?: ReadonlyMap<string, Rule<User, Edit<unknown, Params<string>>>> | undefined;
  readonly remove?: ReadonlyMap<string, Rule<User, Edit<unknown, Params<string>>>> | undefined;
  readonly attach?: Rule<User, Attaching<Params<string>>> | undefined;
  /** Their names. */
  readonly mutations?: ReadonlySet<string>;
  readonly presence: boolean;
  readonly signals: boolean | Rule<User, SignalOf<Params<string>>>;
  /** Undefined if the room is not open over HTTP. */
  readonly streams?: StreamRules<User, Params<string>> | undefined;
}

/** An app's topics and rules. `defineApp` creates it. */
export interface App {
  readonly name: string;
  /** With those of the actors. */
  readonly topics: ReadonlyMap<string, AnyTopic>;
  /** By `TOPIC/TABLE`. They are not among `topics`. */
  readonly tables?: ReadonlyMap<string, Table>;
  /** Every pattern, in order, with the topics and tables that have a view there. */
  readonly viewed?: Readonly<Record<string, readonly string[]>>;
  /** The names of the tables that each `childOf` links, with its pattern and its field. */
  readonly links?: readonly Readonly<Record<'pattern' | 'parent' | 'child' | 'field', string>>[];
  /** An app that an earlier version of this package has defined has none. */
  readonly actors?: readonly ActorKind[];
  /** Those of all patterns by name, and the names of their topics. */
  readonly mutations?: ReadonlyMap<string, Mutation>;
  readonly mutatedTopics?: ReadonlySet<string>;
  /** The names of the topics that have a rule in `write`, or whose tables have one. */
  readonly writtenTopics?: ReadonlySet<string>;
  readonly authenticate: AppOptions<User, Topics, string>['authenticate'];
  readonly origins: readonly string[];
  readonly environment?: string | undefined;
  readonly limits: Limits;
  readonly handlers?: readonly CheckedHandler[];
  readonly retiredHandlers?: readonly string[];
  readonly backendKeys?: readonly string[];
  /** Whether any pattern has `streams`. */
  readonly hasStreams?: boolean;
  /** Whether any topic or table has `files`. */
  readonly hasFiles?: boolean;
  readonly retiredFiles?: boolean;
  readonly patterns?: readonly string[];
  /** By the name of a topic or table: its name in `topics`, which the rules use. */
  readonly ruleNames?: ReadonlyMap<string, string>;
  /** Undefined if no pattern matches. */
  rulesOf(room: string): MatchedRules | undefined;
}
