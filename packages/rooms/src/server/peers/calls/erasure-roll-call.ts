/**
 * Asks the servers that no link reaches to erase their stores: those that are cut off, and those of other groups. Questions
 * and answers travel in the servers' messages in the control topic. A question is repeated until it has its answers, so
 * either may be lost.
 */
import { ClientClosed, OutcomeUnknown } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import type { ControlChannel, Sender } from '../../log/control-channel.ts';
import { Changes } from '../../waiting.ts';
import type { ErasedScope, RollCall } from './api.ts';
import { PATIENCE_MS } from './errand.ts';

const ROUND_MS = 1000;
/** After an outage of the cluster all servers have been silent. One that lives speaks again within so many rounds. */
const SILENT_ROUNDS_MAX = 3;
/** Further questions are taken when they are repeated. */
const WORKING_MAX = 1000;
const ERROR_LENGTH_MAX = 500;

type Question = readonly [id: number, servers: readonly string[], scope: ErasedScope];
type Answer = readonly [asker: string, id: number, error: string | null];

interface Fields {
  /** A server without it does not answer: it has no peers, runs an earlier version, or stops. */
  readonly erasures?: {
    readonly address: string;
    readonly questions?: readonly Question[];
    readonly answers?: readonly Answer[];
  };
}

interface OpenQuestion {
  readonly scope: ErasedScope;
  /** By the id of a server that has not answered: its address, and for how many rounds it has not been heard. */
  readonly awaited: Map<string, { readonly address: string; silentRounds: number }>;
  error?: string;
}

export interface RollCallParts {
  readonly channel: ControlChannel;
  readonly clock: Clock;
  /** All other servers that were heard lately in the control topic. */
  readonly heardIds: () => readonly string[];
}

export class ErasureRollCall implements RollCall {
  readonly #parts: RollCallParts;
  readonly #address: string;
  readonly #changes: Changes;
  /** Of the servers that answer, by their ids. */
  readonly #addresses = new Map<string, string>();
  readonly #open = new Map<number, OpenQuestion>();
  readonly #unsentIds = new Set<number>();
  /** These two have the key `ASKER ID`. */
  readonly #working = new Set<string>();
  readonly #unsentAnswers = new Map<string, Answer>();
  #served: ((scope: ErasedScope) => Promise<void>) | undefined;
  /** A server that still starts counts as stopped. It reads the erasure when it opens its stores. */
  #erase: (scope: ErasedScope) => Promise<void> = async () => {};
  #nextId = 0;

  constructor(parts: RollCallParts, address: string) {
    this.#parts = parts;
    this.#address = address;
    this.#changes = new Changes(parts.clock);
    parts.channel.add<Fields>({
      collect: (charactersMax) => this.#collect(charactersMax),
      receive: (message) => this.#receive(message),
    });
  }

  serve(erase: (scope: ErasedScope) => Promise<void>): void {
    this.#served = erase;
  }

  open(): void {
    this.#erase = this.#served!;
  }

  close(): void {
    this.#changes.close();
  }

  async ask(scope: ErasedScope, doneIds: readonly string[]): Promise<void> {
    const { clock, heardIds } = this.#parts;
    const endMs = clock.monotonicMs() + PATIENCE_MS;
    // Afterwards this server has heard of each one that serves.
    await this.#exchange();
    const question: OpenQuestion = { scope, awaited: new Map() };
    const { awaited } = question;
    for (const [server, address] of this.#addresses)
      if (heardIds().includes(server) && !doneIds.includes(server))
        awaited.set(server, { address, silentRounds: 0 });
    const id = this.#nextId++;
    const isAnswered = (): boolean => awaited.size === 0 || question.error !== undefined;
    this.#open.set(id, question);
    try {
      while (!isAnswered()) {
        if (clock.monotonicMs() > endMs) throw unanswered(question);
        this.#unsentIds.add(id);
        await this.#exchange();
        await this.#changes.until(isAnswered, ROUND_MS);
        for (const [server, it] of awaited) {
          it.silentRounds = heardIds().includes(server) ? 0 : it.silentRounds + 1;
          if (it.silentRounds >= SILENT_ROUNDS_MAX) awaited.delete(server);
        }
      }
    } finally {
      this.#open.delete(id);
      this.#unsentIds.delete(id);
    }
    if (question.error !== undefined) throw new OutcomeUnknown(question.error);
  }

  /** Sends a message and reads it back. */
  async #exchange(): Promise<void> {
    const { channel } = this.#parts;
    const number = channel.send();
    if (!(await channel.changes.until(() => channel.confirmed.number >= number, PATIENCE_MS)))
      throw new OutcomeUnknown(
        'the erased data may still be in the stores of other room servers (the topic of the servers cannot be used)',
      );
  }

  #collect(charactersMax: number): Fields {
    if (this.#changes.isClosed) return {};
    const questions: Question[] = [];
    const answers: Answer[] = [];
    // The other parts of a message have their own limits, and all must fit into one record.
    let left = charactersMax / 4;
    for (const [key, answer] of this.#unsentAnswers) {
      if (left < 0) break;
      this.#unsentAnswers.delete(key);
      answers.push(answer);
      left -= JSON.stringify(answer).length;
    }
    for (const id of this.#unsentIds) {
      if (left < 0) break;
      this.#unsentIds.delete(id);
      const { awaited, scope } = this.#open.get(id)!;
      questions.push([id, [...awaited.keys()], scope]);
      left -= JSON.stringify(questions.at(-1)).length;
    }
    if (left < 0) this.#parts.channel.send();
    const hasNews = questions.length + answers.length > 0;
    return { erasures: { address: this.#address, ...(hasNews && { questions, answers }) } };
  }

  #receive({ server, erasures }: Fields & Sender): void {
    const ownId = this.#parts.channel.serverId;
    if (server === ownId) return;
    if (erasures === undefined) return this.#forget(server);
    if (!this.#addresses.has(server)) this.#addServer(server, erasures.address);
    for (const [id, servers, scope] of erasures.questions ?? [])
      if (servers.includes(ownId)) void this.#answer(server, id, scope);
    for (const [asker, id, error] of erasures.answers ?? []) {
      const question = asker === ownId ? this.#open.get(id) : undefined;
      if (!question?.awaited.delete(server)) continue;
      if (error !== null) question.error = error;
      this.#changes.notify();
    }
  }

  #addServer(server: string, address: string): void {
    const heardIds = this.#parts.heardIds();
    for (const id of this.#addresses.keys()) if (!heardIds.includes(id)) this.#addresses.delete(id);
    this.#addresses.set(server, address);
  }

  #forget(server: string): void {
    if (!this.#addresses.delete(server)) return;
    for (const { awaited } of this.#open.values()) awaited.delete(server);
    this.#changes.notify();
  }

  /** Never rejects. */
  async #answer(asker: string, id: number, scope: ErasedScope): Promise<void> {
    const key = `${asker} ${id}`;
    if (this.#working.has(key) || this.#working.size + this.#unsentAnswers.size >= WORKING_MAX)
      return;
    this.#working.add(key);
    try {
      await this.#erase(scope);
      this.#unsentAnswers.set(key, [asker, id, null]);
    } catch (error) {
      if (!(error instanceof ClientClosed))
        this.#unsentAnswers.set(key, [asker, id, messageOf(error).slice(0, ERROR_LENGTH_MAX)]);
    }
    this.#working.delete(key);
    this.#parts.channel.send();
  }
}

function unanswered({ awaited }: OpenQuestion): OutcomeUnknown {
  const addresses = Array.from(awaited.values(), ({ address }) => address).join(', ');
  return new OutcomeUnknown(
    `the erased data may still be in the store of the room server ${addresses} (it is not done after ${PATIENCE_MS} ms)`,
  );
}
