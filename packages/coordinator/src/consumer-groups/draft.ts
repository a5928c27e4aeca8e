/**
 * A draft collects the __consumer_offsets records for the changes that one request makes to a consumer group. Each
 * record is applied to the group's in-memory state as it is added, so later steps of the same request see its effect.
 * The draft also collects undo records, which restore the previous state if the append to the log fails.
 */
import type { GroupMetadataRecord } from '../groups/records/records.ts';
import type { ConsumerGroupRecord } from './group-records.ts';
import type { ConsumerGroupState } from './group-state.ts';

export class Draft {
  readonly state: ConsumerGroupState;
  readonly records: (ConsumerGroupRecord | GroupMetadataRecord)[] = [];
  readonly undoing: ConsumerGroupRecord[] = [];

  constructor(state: ConsumerGroupState) {
    this.state = state;
  }

  apply(records: readonly ConsumerGroupRecord[]): void {
    for (const record of records) {
      this.undoing.push(this.state.replay(record));
      this.records.push(record);
    }
  }

  /** Changes the classic group with the same id. This takes effect when the record is committed. */
  applyToClassic(record: GroupMetadataRecord): void {
    this.records.push(record);
  }

  undo(): void {
    for (const record of this.undoing.splice(0).toReversed()) this.state.replay(record);
    this.records.length = 0;
  }
}
