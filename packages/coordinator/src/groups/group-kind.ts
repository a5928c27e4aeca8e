/**
 * The interface through which a kind of group is added to a group coordinator. The coordinator itself knows only
 * offsets and classic groups. An added kind has one family of groups in each shard.
 */
import type { Logger } from '@odradek/ports';
import type { Settled } from '../shards/append-queue.ts';
import type { GroupFamily } from './group-family.ts';
import type { GroupKindName, KindCodec } from './records/codec.ts';
import type { GroupRecord } from './records/records.ts';

/** What a family needs from its shard. */
export interface PartitionServices {
  readonly logger: Logger;
  /** `concluded` is called once with the final outcome. `settled` may be called earlier, after a timeout. */
  append(records: readonly GroupRecord[], settled: Settled, concluded: Settled): void;
  /** The family has nothing of the group any more, which may continue as a classic group. */
  onGone(groupId: string): void;
}

export interface GroupKind<Family extends GroupFamily = GroupFamily> {
  readonly name: GroupKindName;
  readonly codec: KindCodec;
  /** Undefined if the host does not support the kind. Its records then stay in the log, and have no effect. */
  createFamily(partition: PartitionServices): Family | undefined;
  /** The topic was created, or has more partitions. Called before the families are told. */
  topicChanged?(topic: string): void;
  topicDeleted?(topic: string): void;
  close?(): void;
}
