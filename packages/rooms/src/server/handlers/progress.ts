/** How far a handler has come in one partition, and who works on it. It is a row of the state topic. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import type { Services } from '../services.ts';

/** A room of the state topic that no page can name. */
const ROOM = '\u0000handlers';

export interface Progress {
  readonly topicId: string;
  /** The records below are handled, except those in `open`. */
  readonly next: number;
  readonly open: readonly number[];
  /** Set while a server works. It writes the row again and again to show that it lives. */
  readonly holder?: string | undefined;
  /** Counts the writes of the row. */
  readonly revision: number;
}

const parse = (value: Uint8Array | null | undefined): Progress | undefined =>
  value ? (JSON.parse(utf8Decode(value)) as Progress) : undefined;

export class ProgressRow {
  readonly #services: Services;
  readonly #key: string;

  constructor(services: Services, key: string) {
    this.#services = services;
    this.#key = key;
  }

  /** As far as this server has read the state topic. */
  async read(): Promise<Progress | undefined> {
    return parse((await this.#services.logs.state.partition.row(ROOM, this.#key))?.value);
  }

  /** Returns what it has stored. Undefined if the row is not `expected` any more. */
  async replace(
    expected: Progress | undefined,
    content: Omit<Progress, 'revision'>,
  ): Promise<Progress | undefined> {
    const { logs, serverWriter } = this.#services;
    const progress = { ...content, revision: (expected?.revision ?? 0) + 1 };
    let isStored = false;
    await serverWriter.change(logs.state, ROOM, this.#key, (value) => {
      isStored = parse(value)?.revision === expected?.revision;
      return isStored ? utf8Encode(JSON.stringify(progress)) : undefined;
    });
    return isStored ? progress : undefined;
  }
}
