/** Tells which rows lie above a child, also above a version of it that the store no longer has. */
import type { Ancestry } from '../../../app/ancestry.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { LogRecord } from '../../log/log-record.ts';
import { parentKeyIn } from '../family-batch.ts';

export class Lineage {
  readonly #partition: FollowedPartition;
  readonly #room: string;
  readonly #ancestry: Ancestry;

  constructor(partition: FollowedPartition, room: string, ancestry: Ancestry) {
    this.#partition = partition;
    this.#room = room;
    this.#ancestry = ancestry;
  }

  parentKeyOf(child: LogRecord): string | undefined {
    return parentKeyIn(this.#ancestry[0]!, child);
  }

  /** Returns this key, the key of that row's present parent, and so on. */
  keysFrom(parentKey: string): string[] {
    const room = this.#room;
    const keys = [parentKey];
    for (const generation of this.#ancestry.slice(1, -1)) {
      const row = this.#partition.peek(({ rows }) => rows.get(room, keys.at(-1)!));
      const key = row && parentKeyIn(generation, new LogRecord({ room, row }));
      if (key === undefined) break;
      keys.push(key);
    }
    return keys;
  }
}
