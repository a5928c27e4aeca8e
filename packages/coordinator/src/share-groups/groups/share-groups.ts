/**
 * Manages the share groups that are stored in one partition of __consumer_offsets, while this broker leads the
 * partition.
 */
import { ErrorCode } from '@odradek/protocol';
import type { GroupFamily } from '../../groups/group-family.ts';
import type { GroupRecord } from '../../groups/records/records.ts';
import { isShareGroupRecord } from './group-records.ts';
import { deleteStates } from './offsets.ts';
import type { ShareGroupServices } from './services.ts';
import type { ShareGroupActor } from './share-group-actors.ts';
import { ShareGroup } from './share-group.ts';

export class ShareGroups implements GroupFamily {
  readonly type = 'share';
  readonly protocolType = 'share';
  readonly isForgotten = false;
  readonly services: ShareGroupServices;
  readonly #groups = new Map<string, ShareGroup>();

  constructor(services: Omit<ShareGroupServices, 'onIdle'>) {
    this.services = { ...services, onIdle: ({ state }) => this.release(state.groupId) };
  }

  replay(record: GroupRecord): boolean {
    if (!isShareGroupRecord(record)) return false;
    const { groupId } = record;
    // A tombstone may be the only record of a group that the compaction has left.
    const group = record.value === null ? this.#groups.get(groupId) : this.open(groupId);
    group?.state.replay(record);
    this.release(groupId);
    return true;
  }

  activate(): void {
    for (const group of this.#groups.values()) group.resume();
  }

  close(errorCode: ErrorCode): void {
    for (const group of this.#groups.values()) group.close(errorCode);
    this.#groups.clear();
  }

  get size(): number {
    return this.#groups.size;
  }

  has(groupId: string): boolean {
    return this.#groups.has(groupId);
  }

  isEmpty(groupId: string): boolean {
    return this.#groups.get(groupId)?.phase !== 'Stable';
  }

  /** Share groups have no offsets in __consumer_offsets. */
  isSubscribedTo(): boolean {
    return false;
  }

  refuseCommit(): ErrorCode {
    return ErrorCode.GROUP_ID_NOT_FOUND;
  }

  *list(): Generator<{ readonly groupId: string; readonly phase: string }, void, undefined> {
    for (const [groupId, { phase }] of this.#groups) yield { groupId, phase };
  }

  *actors(): Generator<readonly [groupId: string, actor: ShareGroupActor], void, undefined> {
    for (const [groupId, { actor }] of this.#groups)
      if (actor !== undefined) yield [groupId, actor];
  }

  /** Deletes the states at the share coordinator first. If that fails, the group stays, and the request can be repeated. */
  async delete(groupId: string): Promise<ErrorCode> {
    const group = this.#groups.get(groupId);
    if (group === undefined) return ErrorCode.GROUP_ID_NOT_FOUND;
    const outcome = await group.tasks.run(async () => {
      if (group.phase !== 'Empty') return ErrorCode.NON_EMPTY_GROUP;
      const errorCode = await deleteStates(group, this.services);
      if (errorCode !== ErrorCode.NONE) return errorCode;
      // A member may have joined meanwhile.
      return this.isEmpty(groupId)
        ? group.write(group.state.tombstones())
        : ErrorCode.NON_EMPTY_GROUP;
    });
    this.release(groupId);
    return outcome;
  }

  get(groupId: string): ShareGroup | undefined {
    return this.#groups.get(groupId);
  }

  /** Returns the group, and creates it if necessary. Call `release` if nothing was written. */
  open(groupId: string): ShareGroup {
    const known = this.#groups.get(groupId);
    if (known !== undefined) return known;
    const group = new ShareGroup(groupId, this.services);
    this.#groups.set(groupId, group);
    return group;
  }

  /** Forgets the group if it has no records, and none are being written. */
  release(groupId: string): void {
    const group = this.#groups.get(groupId);
    if (group === undefined || group.state.exists || !group.isIdle) return;
    group.close(ErrorCode.GROUP_ID_NOT_FOUND);
    this.#groups.delete(groupId);
  }
}
