/**
 * Delays creating the folder of a new log until the log writes its first file. Creating the folder and writing
 * partition.metadata into it takes two flushes, which would otherwise be most of the cost of creating a partition.
 */
import type { AppendFile, FileEntry, Volume, VolumeTraits } from '@odradek/ports';
import type { Uuid } from '@odradek/protocol';
import { encodePartitionMetadata } from './checkpoints.ts';
import { readEnd } from './file-end.ts';
import { PARTITION_METADATA } from './names.ts';

/**
 * A view of the volume for one log. It makes the topic id durable before it creates any other file. So a crash never
 * leaves records in a folder that a later topic with the same name could take for its own.
 */
export class DeferredFolder implements Volume {
  readonly overwrite: Volume['overwrite'];
  readonly #volume: Volume;
  readonly #folder: string;
  readonly #topicId: Uuid;
  #creating: Promise<void> | undefined;
  #exists = false;

  constructor(volume: Volume, folder: string, topicId: Uuid) {
    this.overwrite = volume.overwrite?.bind(volume);
    this.#volume = volume;
    this.#folder = folder;
    this.#topicId = topicId;
  }

  get traits(): VolumeTraits {
    return this.#volume.traits;
  }

  open(name: string): Promise<AppendFile> {
    return this.#inFolder(() => this.#volume.open(name));
  }

  replace(name: string, bytes: Uint8Array, mayJournal?: boolean): Promise<void> {
    return this.#inFolder(() => this.#volume.replace(name, bytes, mayJournal));
  }

  list(prefix: string): Promise<readonly FileEntry[]> {
    return this.#inOrder(() => this.#volume.list(prefix));
  }

  remove(name: string): Promise<void> {
    return this.#inOrder(() => this.#volume.remove(name));
  }

  readSmall(name: string): Promise<Uint8Array | undefined> {
    return this.#inOrder(() => this.#volume.readSmall(name));
  }

  readEnd(name: string, length: number): Promise<Uint8Array | undefined> {
    return this.#inOrder(() => readEnd(this.#volume, name, length));
  }

  close(): Promise<void> {
    return this.#inOrder(() => this.#volume.close());
  }

  /** Creates the folder if necessary, and then makes the call. If the creation fails, the next call tries again. */
  #inFolder<T>(call: () => Promise<T>): Promise<T> {
    if (this.#exists) return call();
    return (this.#creating ??= this.#create()).then(call);
  }

  /** Makes a call that needs no folder. It must not overtake the calls that wait for the folder. */
  #inOrder<T>(call: () => Promise<T>): Promise<T> {
    return this.#creating === undefined ? call() : this.#creating.then(call, call);
  }

  #create(): Promise<void> {
    const name = `${this.#folder}/${PARTITION_METADATA}`;
    const creating = this.#volume.replace(name, encodePartitionMetadata(this.#topicId), true);
    // These callbacks run directly before those of the waiting calls, so no new call can come between them.
    const end = (exists: boolean) => (): void => {
      this.#creating = undefined;
      this.#exists = exists;
    };
    creating.then(end(true), end(false));
    return creating;
  }
}
