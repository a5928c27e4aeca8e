/** Keeps the checked records on disk. So what is written is what was checked, and stdin need not be read twice. */
import { deserialize, serialize } from 'node:v8';
import type { CarriedRecord } from '@odradek/rooms/operator';
import type { Place } from './file-records.ts';
import { ScratchFile } from './scratch-file.ts';

const GROUP_RECORDS_MAX = 2000;
const GROUP_BYTES_MAX = 1024 * 1024;
const LENGTH_BYTES = 4;

export interface Entry extends Place {
  /** Among all entries, from 1 on. */
  readonly number: number;
  readonly record: CarriedRecord;
  /** The event as release 0.3.0 has read its line, if that may differ. */
  readonly formerly?: CarriedRecord;
}

export class Spool {
  count = 0;
  readonly #file = new ScratchFile();
  #end = 0;
  #group: Entry[] = [];
  #groupBytes = 0;

  add({ line, item }: Place, record: CarriedRecord, formerly?: CarriedRecord): void {
    this.#group.push({ line, item, number: ++this.count, record, ...(formerly && { formerly }) });
    this.#groupBytes += formerly?.value?.length ?? 0;
    for (const { value } of [record, ...record.headers]) this.#groupBytes += value?.length ?? 0;
    if (this.#group.length >= GROUP_RECORDS_MAX || this.#groupBytes >= GROUP_BYTES_MAX)
      this.#flush();
  }

  *groups(): Generator<readonly Entry[], void, undefined> {
    if (this.#group.length > 0) this.#flush();
    for (let at = 0; at < this.#end;) {
      const length = this.#file.read(at, LENGTH_BYTES).readUInt32LE();
      yield deserialize(this.#file.read(at + LENGTH_BYTES, length)) as Entry[];
      at += LENGTH_BYTES + length;
    }
  }

  close(): void {
    this.#file.close();
  }

  #flush(): void {
    const bytes = serialize(this.#group);
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32LE(bytes.length);
    this.#file.write(this.#end, length);
    this.#file.write(this.#end + LENGTH_BYTES, bytes);
    this.#end += LENGTH_BYTES + bytes.length;
    [this.#group, this.#groupBytes] = [[], 0];
  }
}
