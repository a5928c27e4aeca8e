/** What all parts of a room server share. */
import type { Clock, Logger, Random } from '@odradek/ports';
import type { App } from '../app/rules.ts';
import type { RefusalGuard } from '../refusals/refusal-guard.ts';
import type { PageLimits } from '../wire/messages.ts';
import type { Files } from './files/api.ts';
import type { StoreWaits } from './log/store-waits.ts';
import type { FollowedRows } from './log/followed-databases.ts';
import type { FormerIndexes } from './log/former-indexes.ts';
import type { OtherTopics } from './log/other-topics.ts';
import type { RoomLogs } from './log/room-logs.ts';
import type { Counters } from './monitoring/counters.ts';
import type { Refusals } from './monitoring/refusals.ts';
import type { Presence } from './presence/presence.ts';
import type { Holds } from './rechecks/holds.ts';
import type { Rechecks } from './rechecks/rechecks.ts';
import type { RareWarnings } from './rare-warnings.ts';
import type { Shares } from './peers/shares/api.ts';
import type { Accounts } from './users/accounts.ts';
import type { Quotas } from './users/quotas.ts';
import type { RuleCalls } from './users/rule-calls.ts';
import type { ServerWriter } from './log/writes/server-writer.ts';
import type { Refused } from './log/writes/write.ts';
import type { Calls } from './peers/calls/api.ts';
import type { Cluster } from '@odradek/client';
import type { ErasureRollCall } from './log/erasure-roll-call.ts';
import type { ReadFence } from './log/read-fence.ts';
import type { ServerList } from './log/server-list.ts';
import type { BrokersCopies } from './log/brokers-copies.ts';

export interface Services {
  readonly app: App;
  readonly serverId: string;
  /** The names of the topics that have a handler. */
  readonly handledTopics: ReadonlySet<string>;
  readonly explainUnmatched?: ((room: string) => string | undefined) | undefined;
  readonly copiesAside?: ((topics: readonly string[]) => Promise<readonly string[]>) | undefined;
  readonly copiesAtBrokers?: ((topics: readonly string[]) => Promise<BrokersCopies>) | undefined;
  readonly pageLimits: PageLimits;
  readonly cluster: Cluster;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly warnings: RareWarnings;
  readonly counters: Counters;
  readonly refusals: Refusals;
  readonly logs: RoomLogs;
  /** Undefined if the server has no peers, and so follows all partitions. */
  readonly shares?: Shares | undefined;
  /** Set together with `shares`. */
  readonly calls?: Calls | undefined;
  /** What an erasure needs because of other servers. Undefined for a server that never has another beside it. */
  readonly others?:
    | { readonly list: ServerList; readonly rollCall: ErasureRollCall; readonly fence: ReadFence }
    | undefined;
  readonly storeWaits: StoreWaits;
  readonly otherTopics: OtherTopics;
  readonly formerIndexes: FormerIndexes;
  readonly followedRows: FollowedRows;
  readonly presence: Presence;
  readonly rechecks: Rechecks;
  readonly holds: Holds;
  readonly serverWriter: ServerWriter;
  readonly accounts: Accounts;
  readonly ruleCalls: RuleCalls;
  readonly refusalGuard: RefusalGuard;
  /** Undefined if the app has neither quotas nor files. */
  readonly quotas: Quotas | undefined;
  /** Refuses a write that stores a value. Undefined if the host sets no limit. */
  readonly whyFull?: (() => Refused | undefined) | undefined;
  /** Undefined if the app has none. */
  readonly files?: Files | undefined;
  /** Refuses a user's write if the room's stream is closed. Undefined at once if the room is no stream. */
  readonly whyClosed: (topic: string, room: string) => Promise<Refused | undefined> | undefined;
}
