/**
 * The tests in this folder check implementations of `Volume`, the interface for file storage. This module opens the
 * volume under test, and has helpers that generate and compare file contents.
 */
import { expect } from 'vitest';
import type { AppendFile, Volume, VolumeErrorKind } from '../../volume.ts';

export interface VolumeSetup {
  /** Opens the volume. Each call opens the same files. */
  open(): Promise<Volume>;
  /** Loses everything that is not durable and makes the open volume unusable. Absent if the host cannot do that. */
  crash?(): Promise<void>;
  /**
   * Makes the next `operation` fail with an error of this `kind`. Absent if the host cannot do that. Returns false if
   * the host cannot make this operation fail.
   */
  failNext?(operation: 'append' | 'sync' | 'replace', kind: 'full' | 'failed'): boolean | void;
  /** Called after each test, when the volume is closed. */
  dispose(): Promise<void>;
}

/** `volume` is replaced when a test opens the volume again. */
export class VolumeSubject {
  readonly #setup: () => Promise<VolumeSetup> | VolumeSetup;
  #host: VolumeSetup | undefined;
  #volume: Volume | undefined;

  constructor(setup: () => Promise<VolumeSetup> | VolumeSetup) {
    this.#setup = setup;
  }

  get host(): VolumeSetup {
    return this.#host!;
  }

  get volume(): Volume {
    return this.#volume!;
  }

  async begin(): Promise<void> {
    this.#host = await this.#setup();
    await this.open();
  }

  async end(): Promise<void> {
    await this.volume.close();
    await this.host.dispose();
  }

  async open(): Promise<void> {
    this.#volume = await this.host.open();
  }

  async reopen(): Promise<void> {
    await this.volume.close();
    await this.open();
  }
}

export const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

export const text = (value: string): Uint8Array =>
  Uint8Array.from(value, (character) => character.charCodeAt(0));

/** Matches a VolumeError of one of these kinds. */
export const refused = (...kinds: VolumeErrorKind[]): unknown =>
  expect.objectContaining({
    name: 'VolumeError',
    kind: expect.toSatisfy((kind: VolumeErrorKind) => kinds.includes(kind)) as unknown,
  });

/** Bytes that depend on their position and on `seed`, so that a test notices a chunk in the wrong place. */
export function pattern(length: number, seed: number): Uint8Array {
  const made = new Uint8Array(length);
  for (let i = 0; i < length; i++) made[i] = (i * 31 + (i >>> 8) * 17 + seed * 101) & 0xff;
  return made;
}

/** Compares large arrays. `toEqual` would print a difference of a million lines. */
export function expectSameBytes(actual: Uint8Array, expected: Uint8Array): void {
  expect(actual.length).toBe(expected.length);
  expect(actual.findIndex((byte, i) => byte !== expected[i])).toBe(-1);
}

export const whole = (file: AppendFile): Promise<Uint8Array> => file.read(0, file.sizeBytes);
