/** The stores that `file` and `uploads` return. They touch nothing until they have a listener, so a render may create them. */
import type { WaitOptions } from '@odradek/client';
import { WAIT_OPTIONS } from '@odradek/client/retry';
import { listen } from '@odradek/ports';
import { checkOptions } from '@odradek/ports/options';
import type { Room } from '../api.ts';
import { LazyStore, type RoomContext } from '../front/lazy-store.ts';
import type { FrontContext } from '../front/room.ts';
import type { FileSnapshot, Upload, Uploads } from './api.ts';
import type { DeviceFiles } from './device-files.ts';
import type { RoomFile } from './format.ts';
import { LOADING, type Purpose, type Reading } from './reading.ts';

const NONE: readonly Upload[] = [];

/** It joins its room like any store, and so hears when the room is denied. */
export class FileStore extends LazyStore<FileSnapshot> {
  readonly #files: () => DeviceFiles;
  readonly #file: RoomFile;
  readonly #purpose: Purpose;
  #reading: Reading | undefined;

  constructor(room: RoomContext, files: () => DeviceFiles, file: RoomFile, purpose: Purpose) {
    super(room);
    this.#files = files;
    this.#file = file;
    this.#purpose = purpose;
  }

  renewTicket(): void {
    this.#reading?.renewTicket();
  }

  protected snapshot(): FileSnapshot {
    return this.#reading?.snapshot ?? LOADING;
  }

  protected activate(): void {
    this.#reading = this.#files().beginReading(this.#file, this.#purpose, () => this.changed());
  }

  protected deactivate(): void {
    this.#files().endReading(this.#file, this.#reading!);
    this.#files().noteHidden(this.#file);
    this.#reading = undefined;
  }
}

export class UploadsStore extends LazyStore<readonly Upload[]> implements Uploads {
  readonly #files: () => DeviceFiles;
  /** Undefined for all rooms. It keeps the room alive, so that its name goes on leading to this store. */
  readonly #of: Room | undefined;
  #uploads = NONE;
  #unlisten: (() => void) | undefined;

  constructor(front: FrontContext, files: () => DeviceFiles, of: Room | undefined) {
    super({ ...front, name: '', begin: () => !front.isClosed(), ended() {} });
    this.#files = files;
    this.#of = of;
  }

  readonly flush = async (options?: WaitOptions): Promise<void> => {
    checkOptions('uploads.flush', options, WAIT_OPTIONS);
    return this.#files().flush(options, this.#of?.name);
  };

  protected snapshot(): readonly Upload[] {
    return this.#uploads;
  }

  protected activate(): void {
    const { uploads } = this.#files();
    this.#uploads = uploads.list(this.#of?.name);
    this.#unlisten = listen(uploads.listeners, () => {
      const before = this.#uploads;
      const present = uploads.list(this.#of?.name);
      if (present.length === before.length && present.every((it, at) => it === before[at])) return;
      this.#uploads = present;
      this.changed();
    });
  }

  protected deactivate(): void {
    this.#unlisten?.();
    this.#uploads = NONE;
  }
}
