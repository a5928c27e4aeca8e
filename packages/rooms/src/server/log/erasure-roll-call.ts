/**
 * Asks the servers that no link reaches to erase their stores: those without peers, those that are cut off, and those of
 * other groups. Questions and answers travel in the servers' messages in the control topic. A question is repeated until it has its answers, so
 * either may be lost.
 */
import { ClientClosed, OutcomeUnknown } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { Changes } from '../waiting.ts';
import type { ControlChannel, Sender } from './control-channel.ts';
import { READ_LEASE_MS } from './read-fence.ts';
import type { ListedServer } from './server-list.ts';

/** Among peers. */
const PATIENCE_MS = 120_000;
/** A server without peers is reported after this time. */
const SHORT_PATIENCE_MS = 15_000;
/** For clocks that run at different speeds. */
const LEASE_MARGIN_MS = 100;
const ROUND_MS = 1000;
/** After an outage of the cluster all servers have been silent. One that lives speaks again within so many rounds. */
const SILENT_ROUNDS_MAX = 3;
/** Further questions are taken when they are repeated. */
const WORKING_MAX = 1000;
const ERROR_LENGTH_MAX = 500;

/** The stores that may have erased rows. That of the state topic always may. */
export interface ErasedScope {
  /** Without it, those of all rooms. */
  readonly room?: string;
  readonly except?: readonly string[];
  /** No store has the value of an event, but a handler's error in the state topic may quote it. */
  readonly isOfEvent?: boolean;
}

/** A server that may still have the erased data. */
export interface Unconfirmed {
  readonly server: string;
  readonly address: string;
  readonly cause: 'silent' | 'late' | 'outdated' | { readonly error: string };
}

type Question = readonly [id: number, servers: readonly string[], scope: ErasedScope];
type Answer = readonly [asker: string, id: number, error: string | null];

interface Fields {
  /** A server without it does not answer: it runs an earlier version, or stops. */
  readonly erasures?: {
    readonly address: string;
    readonly questions?: readonly Question[];
    readonly answers?: readonly Answer[];
  };
  readonly isStopping?: true;
  /** The presence sets it for a server with peers. */
  readonly isSharing?: boolean;
}

interface Other {
  /** Undefined if it runs an earlier version. */
  readonly address: string | undefined;
  /** Whether it has peers, and this server, too. The erasure then fails without its answer. */
  readonly isPeer: boolean;
  readonly isStopping: boolean;
}

interface Awaited {
  readonly address: string;
  readonly isPeer: boolean;
  /** For how many rounds it has not been heard. */
  silentRounds: number;
}

interface OpenQuestion {
  readonly scope: ErasedScope;
  /** By the ids of the servers that have not answered. */
  readonly awaited: Map<string, Awaited>;
  readonly unconfirmed: Unconfirmed[];
  /** That of a peer. */
  error?: string;
}

export interface RollCallParts {
  readonly channel: ControlChannel;
  readonly clock: Clock;
  /** All other servers that were heard lately in the control topic. */
  readonly heardIds: () => readonly string[];
  readonly isSharing: boolean;
}

export class ErasureRollCall {
  readonly #parts: RollCallParts;
  readonly #address: string;
  readonly #changes: Changes;
  /** Those that were heard lately, by their ids. */
  readonly #others = new Map<string, Other>();
  readonly #open = new Map<number, OpenQuestion>();
  readonly #unsentIds = new Set<number>();
  /** These two have the key `ASKER ID`. */
  readonly #working = new Set<string>();
  readonly #unsentAnswers = new Map<string, Answer>();
  #erase: ((scope: ErasedScope) => Promise<void>) | undefined;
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

  /** Until then the server leaves questions open. */
  serve(erase: (scope: ErasedScope) => Promise<void>): void {
    this.#erase = erase;
  }

  close(): void {
    this.#changes.close();
  }

  /**
   * Resolves when all servers but `doneIds` have erased their stores, have stopped, or are in the result. None of them then
   * has a lease from before the call. Rejects with `OutcomeUnknown` if a peer that lives is not done.
   */
  async ask(
    scope: ErasedScope,
    doneIds: readonly string[],
    listed: readonly ListedServer[] = [],
  ): Promise<readonly Unconfirmed[]> {
    const { clock } = this.#parts;
    await this.#exchange();
    const startMs = clock.monotonicMs();
    const question = this.#questionOf(scope, doneIds, listed);
    const id = this.#nextId++;
    const isAnswered = (): boolean => question.awaited.size === 0 || question.error !== undefined;
    this.#open.set(id, question);
    try {
      while (!isAnswered()) {
        if (clock.monotonicMs() - startMs > PATIENCE_MS) throw unanswered(question);
        this.#unsentIds.add(id);
        await this.#exchange();
        await this.#changes.until(isAnswered, ROUND_MS);
        this.#endRound(question, clock.monotonicMs() - startMs);
      }
    } finally {
      this.#open.delete(id);
      this.#unsentIds.delete(id);
    }
    if (question.error !== undefined) throw new OutcomeUnknown(question.error);
    return question.unconfirmed;
  }

  #questionOf(
    scope: ErasedScope,
    doneIds: readonly string[],
    listed: readonly ListedServer[],
  ): OpenQuestion {
    const heardIds = this.#parts.heardIds();
    const question: OpenQuestion = { scope, awaited: new Map(), unconfirmed: [] };
    const { awaited, unconfirmed } = question;
    const isOpen = (server: string): boolean =>
      !doneIds.includes(server) && !this.#others.get(server)?.isStopping;
    for (const [server, { address, isPeer }] of this.#others) {
      if (!heardIds.includes(server) || !isOpen(server)) continue;
      if (address === undefined) unconfirmed.push({ server, address: server, cause: 'outdated' });
      else awaited.set(server, { address, isPeer, silentRounds: 0 });
    }
    for (const { server, place: address, missedMs } of listed) {
      if (awaited.has(server) || !isOpen(server)) continue;
      // An earlier erasure has waited for the end of its lease.
      if (missedMs !== undefined) unconfirmed.push({ server, address, cause: 'silent' });
      else awaited.set(server, { address, isPeer: false, silentRounds: 0 });
    }
    return question;
  }

  #endRound({ awaited, unconfirmed }: OpenQuestion, passedMs: number): void {
    const heardIds = this.#parts.heardIds();
    for (const [server, it] of awaited) {
      it.silentRounds = heardIds.includes(server) ? 0 : it.silentRounds + 1;
      const isSilent =
        it.silentRounds >= SILENT_ROUNDS_MAX && passedMs > READ_LEASE_MS + LEASE_MARGIN_MS;
      if (!isSilent && (it.isPeer || passedMs <= SHORT_PATIENCE_MS)) continue;
      awaited.delete(server);
      if (isSilent && this.#hasServerAt(it.address, heardIds)) continue;
      unconfirmed.push({ server, address: it.address, cause: isSilent ? 'silent' : 'late' });
    }
  }

  /** One that has started there has taken over the stores of its silent predecessor. */
  #hasServerAt(address: string, heardIds: readonly string[]): boolean {
    return (
      address === this.#address || heardIds.some((id) => this.#others.get(id)?.address === address)
    );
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
    if (this.#changes.isClosed) return { isStopping: true };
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

  #receive({ server, erasures, isStopping, isSharing }: Fields & Sender): void {
    const ownId = this.#parts.channel.serverId;
    if (server === ownId) return;
    const known = this.#others.get(server);
    // Earlier commits with peers tell of their stop only by leaving out the field.
    const stops = isStopping ?? (erasures === undefined && known?.address !== undefined);
    if (known === undefined || stops) {
      const isPeer = this.#parts.isSharing && isSharing === true;
      this.#note(server, { address: erasures?.address, isPeer, isStopping: stops });
    }
    if (erasures === undefined) return;
    for (const [id, servers, scope] of erasures.questions ?? [])
      if (servers.includes(ownId)) void this.#answer(server, id, scope);
    for (const [asker, id, error] of erasures.answers ?? []) {
      const question = asker === ownId ? this.#open.get(id) : undefined;
      const it = question?.awaited.get(server);
      if (question === undefined || it === undefined) continue;
      question.awaited.delete(server);
      if (error !== null && it.isPeer) question.error = error;
      else if (error !== null)
        question.unconfirmed.push({ server, address: it.address, cause: { error } });
      this.#changes.notify();
    }
  }

  #note(server: string, other: Other): void {
    const heardIds = this.#parts.heardIds();
    for (const id of this.#others.keys()) if (!heardIds.includes(id)) this.#others.delete(id);
    this.#others.set(server, other);
    if (!other.isStopping) return;
    for (const { awaited } of this.#open.values()) awaited.delete(server);
    this.#changes.notify();
  }

  /** Never rejects. */
  async #answer(asker: string, id: number, scope: ErasedScope): Promise<void> {
    const key = `${asker} ${id}`;
    if (this.#erase === undefined) return;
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
