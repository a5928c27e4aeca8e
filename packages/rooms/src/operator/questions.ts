/**
 * What an operator's program and the room servers say to each other in the app's control topic, as JSON.
 *
 * The program first calls all servers. Each answers with its id and a ticket, which is the time on its own clock. The
 * program then puts its question to one of them, with that ticket. So only one server acts, a server that starts later
 * ignores the question, and one that was frozen sees that it is too late, without any clocks being compared.
 *
 * The questions about a user and about activity change nothing and need no ticket. All servers answer them, and name the others they know.
 */
import type { StoreLabel } from '../files/store-label.ts';
import type { Adoption } from '../server/log/adopted-rows.ts';
import type { FollowedSources } from '../server/log/followed-rows.ts';
import type { PublicUser } from '../wire/messages.ts';
import type { Activity, ActivityScope } from './activity-report.ts';
import type { UserOnServer } from './user-report.ts';

export const QUESTION_KEY = 'question';
export const ANSWER_KEY = 'answer';
/** A server begins no work with an older ticket. */
export const TICKET_MS = 30_000;
export const ROOMS_PER_ANSWER_MAX = 200;
export const OFFSETS_PER_ANSWER_MAX = 1000;

export interface AppTopic {
  readonly name: string;
  /** Whether it has rows (`keep: 'latest'`) or events. */
  readonly hasRows: boolean;
  /** Undefined if the app names none. */
  readonly version?: number | undefined;
  /** Each has the name `TOPIC/TABLE`. */
  readonly tables?: readonly AppTopic[];
}

/** What a room has in one topic. */
export interface TopicUse {
  readonly topic: string;
  /** Its events, or its rows with those of its tables. */
  readonly count: number;
  readonly lastTimestampMs: number;
}

export interface RoomSummary {
  readonly room: string;
  /** Only those in which the room has records. */
  readonly topics: readonly TopicUse[];
  /** The number of connections that show their presence. */
  readonly online: number;
}

export interface RoomMember {
  readonly id: string;
  readonly user: PublicUser;
  /** JSON. */
  readonly state: string;
}

export interface RoomDescription extends RoomSummary {
  /** Fewer than `online` if they do not fit into one answer. */
  readonly members: readonly RoomMember[];
  /** By topic, a text that changes with each edit, which its count and last time do not. Older servers do not tell. */
  readonly revisions?: Readonly<Record<string, string>> | undefined;
}

/** A server's answer to the call. */
export interface Present {
  readonly server: string;
  readonly ticket: number;
  /** Whether it has read the app's topics. */
  readonly isReady: boolean;
  readonly topics: readonly AppTopic[];
  /** The other servers that it has heard lately. Older servers do not tell. */
  readonly peers?: readonly string[];
  readonly fileStore?: StoreLabel | undefined;
}

/** For each type of question, its fields and its answer. */
export interface Exchanges {
  list: {
    question: {
      readonly topic?: string | undefined;
      readonly isOnline?: boolean | undefined;
      readonly after?: string | undefined;
      readonly count: number;
    };
    /** It may have fewer rooms than were asked for, or none, and still a `next`. Only the same server understands that. */
    answer: { readonly rooms: readonly RoomSummary[]; readonly next?: string | undefined };
  };
  describe: { question: { readonly room: string }; answer: RoomDescription };
  /** The last events or rows in front of the offset `before`. The program reads them itself, with its own rights. */
  offsets: {
    question: {
      readonly room: string;
      readonly topic: string;
      readonly before?: number | undefined;
      readonly count: number;
    };
    answer: {
      readonly partition: number;
      readonly offsets: readonly number[];
      /** For the edited ones of these events, where their present values are. Older servers do not tell. */
      readonly edits?: readonly (readonly [event: number, edit: number])[];
      /** Older servers do not tell. */
      readonly hasRows?: boolean;
      /** The databases whose tables the server follows, if it has a bridge. */
      readonly followed?: FollowedSources;
      /** The rows among these that follow a table, although their records do not say so. */
      readonly adopted?: readonly Adoption[];
      readonly hasOlder: boolean;
      /** The answer covers the partition up to here. */
      readonly nextOffset: number;
    };
  };
  user: { question: { readonly user: string }; answer: UserOnServer };
  activity: { question: ActivityScope; answer: Activity };
  delete: { question: { readonly room: string }; answer: DeletedRoom };
  recheck: {
    question: { readonly user?: string | undefined; readonly room?: string | undefined };
    answer: object;
  };
}

export type TypeForAllServers = 'user' | 'activity';

export const isForAllServers = (type: unknown): type is TypeForAllServers =>
  type === 'user' || type === 'activity';

export type Question = {
  [Type in keyof Exchanges]: { readonly type: Type } & Exchanges[Type]['question'];
}[keyof Exchanges];

/** The value of a record with the key `ANSWER_KEY`. */
export interface Answer {
  /** That of the question. */
  readonly id: string;
  readonly result?: unknown;
  readonly error?: string;
}

export interface DeletedRoom {
  readonly isErased: boolean;
  /** Whether its attached files stay until a version of the app with `files` runs. */
  readonly leavesFiles?: boolean;
  /** The folders with replaced or damaged logs, which no erasure reaches. */
  readonly copies?: readonly string[];
  /** What else the deletion could not erase. */
  readonly remaining?: readonly { readonly until: string }[];
}
