/** Runs the calls that come over a line. Ending the line makes the caller repeat all that have no answer. */
import type { RoomLogs } from '../../log/room-logs.ts';
import { NotOwner, type Shares } from '../shares/api.ts';
import { Changes } from '../../waiting.ts';
import type { Clock } from '@odradek/ports';
import { OnlyAtCaller, type InPartition, type InRoom, type Procedure } from './api.ts';
import type { Line } from './line.ts';
import type { App } from '../../../app/rules.ts';
import type { OtherTopics } from '../../log/other-topics.ts';

/** What a line is about. With neither, it is about the server. */
export type Subject = Partial<InRoom & InPartition>;

export interface Question {
  readonly call: number;
  readonly name: string;
  readonly fields: object;
  /** The names of the request's functions. */
  readonly callbacks: readonly string[];
  readonly isRepeated: boolean;
}

export interface Callback {
  readonly call: number;
  readonly name: string;
  readonly argument: unknown;
}

export interface CalleeOptions {
  readonly app: App;
  readonly clock: Clock;
  readonly shares: Shares;
  readonly logs: RoomLogs;
  readonly otherTopics: OtherTopics;
}

export class Callee {
  readonly procedures: Map<string, Procedure<never, unknown>> = new Map();
  readonly #options: CalleeOptions;
  readonly #changes: Changes;
  readonly #lines = new Set<Line>();
  #isOpen = false;

  constructor(options: CalleeOptions) {
    this.#options = options;
    this.#changes = new Changes(options.clock);
  }

  open(): void {
    this.#isOpen = true;
    this.#changes.notify();
  }

  close(): void {
    this.#changes.close();
    for (const line of this.#lines) line.end();
  }

  serve(line: Line, subject: Subject): void {
    this.#lines.add(line);
    void line.ended.then(() => this.#lines.delete(line));
    const held = this.#whenHeld(subject).catch((error: unknown) => line.end(error));
    line.onQuestion = async (question: Question) => {
      await held;
      if (line.hasEnded) return undefined;
      const { name, isRepeated } = question;
      try {
        const procedure = this.procedures.get(name);
        if (procedure === undefined) throw new OnlyAtCaller(`the owner has no call "${name}"`);
        return await procedure(requestOf(line, question) as never, { isRepeated });
      } catch (error) {
        const hasLeft = [error, (error as Error | undefined)?.cause].some(
          (it) => it instanceof NotOwner,
        );
        if (error instanceof OnlyAtCaller || hasLeft || !this.#holds(subject)) line.end(error);
        throw error;
      }
    };
  }

  async #whenHeld({ room, topic, partition }: Subject): Promise<void> {
    const { app, shares, otherTopics } = this.#options;
    await this.#changes.until(() => this.#isOpen);
    if (room !== undefined) await shares.whenHeld(room);
    if (topic === undefined) return;
    if (!app.topics.has(topic)) await otherTopics.read(topic);
    await shares.whenPartitionHeld(partition!);
  }

  #holds({ room, topic, partition }: Subject): boolean {
    const { shares, logs } = this.#options;
    if (room !== undefined) return shares.holds(room);
    return topic === undefined || logs.at(topic, partition!) !== undefined;
  }
}

function requestOf(line: Line, { call, fields, callbacks }: Question): object {
  const request: Record<string, unknown> = { ...fields };
  for (const name of callbacks)
    request[name] = (argument: unknown) => line.ask({ call, name, argument } satisfies Callback);
  return request;
}
