/** The changes that the server has refused. The outbox keeps them, also across reloads, until the app decides. */
import type { RefusedWrite, RoomWrite } from '@odradek/rooms';
import { Entries, type Changes, type Entry } from './entries.ts';
import { CLAIMS, HEAD, isOfCopy, type Piece } from './format.ts';
import type { RowWriter } from './row-writer.ts';
import type { Fields } from './topic.ts';

const fieldsOf = ({ value }: RefusedWrite): Fields => value as Fields;

/** False for the writes that only keep the rows in order. */
export const hasText = (write: RefusedWrite): boolean =>
  write.key !== HEAD && write.key !== CLAIMS && Object.keys(write.value ?? {}).length > 0;

export class RefusedEdits {
  #writes: RefusedWrite[] = [];
  #entries = new Entries();

  get isEmpty(): boolean {
    return this.#writes.length === 0;
  }

  /** Returns the updates that are whole with this write. */
  add(write: RefusedWrite): readonly Entry[] {
    const changes: Changes = { added: [], problems: [], hasRemoved: false };
    this.#writes.push(write);
    this.#entries.setRow(write.id, fieldsOf(write), changes);
    return changes.added;
  }

  /**
   * Not into the same rows, which may have become full. The refused writes go only when the new ones are stored.
   * A spare copy goes last, so that it cannot take the space of the changes. Its writes are not returned, because it may
   * fail by itself. `copiedMs` is as in `addPieces`.
   */
  async writeAgain(
    writer: RowWriter,
    copiedMs: number | undefined,
    onCopyUnstored: (pieces: readonly Piece[]) => void,
  ): Promise<RoomWrite[]> {
    const refused = this.#take();
    const fields = refused.flatMap((write) => Object.entries(fieldsOf(write)));
    writer.leaveRow();
    try {
      const pieces = fields.map(([name, text]) => ({ name, text }));
      const copy = pieces.filter(({ name }) => isOfCopy(name));
      const [writes] = await Promise.all([
        writer.addPieces(pieces.filter(({ name }) => !isOfCopy(name))),
        copy.length > 0 && writer.addPieces(copy, copiedMs).catch(() => onCopyUnstored(copy)),
      ]);
      await Promise.all(refused.map((write) => write.discard()));
      return writes;
    } catch (error) {
      this.#writes.unshift(...refused);
      throw error;
    }
  }

  async discard(): Promise<void> {
    await Promise.all(this.#take().map((write) => write.discard()));
  }

  #take(): RefusedWrite[] {
    this.#entries = new Entries();
    return this.#writes.splice(0);
  }
}
