/**
 * Notes that the state topic has gone back, as when it alone was restored. Its shelves (given-versions.ts) then lack versions
 * that their handlers were given, and compaction may have taken those from the log. So the handlers get `isPreviousLost` for
 * all that was written before the note.
 */
import type { Logger } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/utf8';
import { PROGRESS_ROOM } from './handler-rows.ts';
import { readRows } from './room-rows.ts';
import type { RoomLog } from './writes/appender.ts';
import type { ServerWriter } from './writes/server-writer.ts';

/** A room of the state topic that no page can name. Its keys are the names of shelves, and only the time of a row counts. */
const ROOM = '\u0000state losses';
const NOTE = Uint8Array.of(0x2d);

export interface StateLossParts {
  readonly state: () => RoomLog;
  readonly serverWriter: ServerWriter;
  readonly logger: Logger;
}

export class StateLosses {
  readonly #parts: StateLossParts;
  #foundCount = 0;
  #notedCount = 0;
  #noting: Promise<void> | undefined;

  constructor(parts: StateLossParts) {
    this.#parts = parts;
  }

  /** This server has found that the state topic has gone back. */
  add(): void {
    this.#foundCount++;
    // After a failure, the next call of a handler tries again.
    this.whenNoted().catch(() => {});
  }

  async whenNoted(): Promise<void> {
    while (this.#notedCount < this.#foundCount)
      await (this.#noting ??= this.#note().finally(() => (this.#noting = undefined)));
  }

  /** The shelf may lack the versions that were written up to this time. */
  async lastMsOf(shelf: string): Promise<number | undefined> {
    await this.whenNoted();
    return (await this.#parts.state().partition.row(ROOM, shelf))?.timestampMs;
  }

  async #note(): Promise<void> {
    const { serverWriter, logger } = this.#parts;
    const state = this.#parts.state();
    const { partition } = state;
    const foundCount = this.#foundCount;
    await partition.whenUpToDate();
    const rows = await partition.whenSynced(() => readRows(partition, PROGRESS_ROOM));
    const shelves = rows.flatMap(
      ({ value }) => (JSON.parse(utf8Decode(value!)) as { shelf?: { name: string } }).shelf ?? [],
    );
    for (const { name } of shelves) await serverWriter.change(state, ROOM, name, () => NOTE);
    if (shelves.length > 0)
      logger.warn(
        'the state topic has lost records, so handlers with `previous` get `isPreviousLost` for the writes that they repeat',
      );
    this.#notedCount = foundCount;
  }
}
