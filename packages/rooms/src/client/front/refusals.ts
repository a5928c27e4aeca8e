import { serdes } from '@odradek/client/serdes';
import { lifted } from '@odradek/client/versions';
import type { Clock } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/utf8';
import { notify } from '@odradek/ports';
import { joinName, keyInTable, tableOfKey } from '../../queries/tables.ts';
import { MUTATION_HEADER } from '../../records/keys.ts';
import type { PendingWrite, RefusedWrite, RoomWrite } from '../api.ts';
import { RoomError } from '../errors.ts';
import type { Failure } from '../errors.ts';
import type { StoredWrite } from '../storage/format.ts';
import { Timer } from '../timer.ts';
import { isFormerField } from './former-field.ts';
import { contentOf, idOf } from './messages.ts';
import type { AnyTopic } from './messages.ts';
import type { OutboxMirror } from './outbox-mirror.ts';
import type { WithPremises } from './premises.ts';
import type { Publisher } from './publisher.ts';

export interface RefusalsOptions {
  readonly clock: Clock;
  readonly mirror: OutboxMirror;
  readonly publisher: Publisher;
  /** The description with which the application has last used a topic. */
  readonly topicOf: (name: string) => AnyTopic | undefined;
  /** As in seen-rows.ts. */
  readonly originOfRepeated: (write: StoredWrite) => WithPremises | undefined;
  readonly report: (error: unknown) => void;
  readonly outdated: (reason: string) => void;
}

interface Listening {
  readonly room: string | undefined;
  readonly id: string | undefined;
  readonly listener: (write: RefusedWrite) => void;
  readonly told: WeakSet<StoredWrite>;
  /** The number of the first turn that may tell this listener. It has missed some of the earlier ones. */
  readonly firstTurn: number;
  /** For each of `#others`, the function that removes the listener there. */
  readonly stops: Map<Refusals, () => void>;
}

/** A refusal is `fresh` if this front has seen the write pending, and otherwise `stored`. A `replay` is for a new listener. */
type Occasion = 'fresh' | 'stored' | 'replay';

/** A page that has just started gets this long to add its listeners. */
const START_MS = 5_000;

/** A lost event that was refused names its former write, so that it can get its former id (server/admission/provenance.ts). */
function originOfResent({ origin, sequence }: StoredWrite): string | undefined {
  const [, proof, former = sequence] = /^(\d+~\d+@[^~]+)(?:~(\d+))?$/.exec(`${origin}`) ?? [];
  return proof && `${proof}~${former}`;
}

/** Tells each listener about each refused write once. Those of a room come in the order of the writes. */
export class Refusals {
  #options: RefusalsOptions;
  readonly #listenings = new Set<Listening>();
  /** Refused before this front knew of them, and not told to anybody yet. */
  readonly #untold = new Set<StoredWrite>();
  /** These wait for the outcome of an earlier write of their room, which may be a refusal, too. */
  readonly #waiting = new Map<StoredWrite, Occasion>();
  /** Those of other outboxes, which have no listeners of their own. */
  readonly #others = new Set<Refusals>();
  readonly #timer: Timer;
  #turns = 0;
  #last: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(options: RefusalsOptions) {
    this.#options = options;
    this.#timer = new Timer(options.clock);
  }

  listen(room: string | undefined, listener: Listening['listener'], id?: string): () => void {
    const listening = {
      room,
      id,
      listener,
      told: new WeakSet<StoredWrite>(),
      firstTurn: this.#turns,
      stops: new Map(Array.from(this.#others, (it) => [it, it.listen(room, listener, id)])),
    };
    this.#listenings.add(listening);
    for (const write of this.#options.mirror.refused.values())
      if (write.room === (room ?? write.room) && !this.#waiting.has(write))
        this.#waiting.set(write, 'replay');
    this.tellDue();
    return () => {
      this.#listenings.delete(listening);
      for (const stop of listening.stops.values()) stop();
    };
  }

  hear(other: Refusals): () => void {
    this.#others.add(other);
    other.#options = { ...other.#options, topicOf: this.#options.topicOf };
    for (const { room, listener, id, stops } of this.#listenings)
      stops.set(other, other.listen(room, listener, id));
    return () => {
      this.#others.delete(other);
      for (const { stops } of this.#listenings) stops.delete(other);
    };
  }

  add(write: StoredWrite, isFresh: boolean): void {
    this.#waiting.set(write, isFresh ? 'fresh' : 'stored');
  }

  /** Call it after each change of the mirror. */
  tellDue(): void {
    if (this.#waiting.size === 0) return;
    const firstPending = this.#options.mirror.firstPendingByRoom();
    const due = [...this.#waiting].filter(
      ([{ room, sequence }]) => sequence < (firstPending.get(room) ?? Infinity),
    );
    for (const [write, occasion] of due.sort(([a], [b]) => a.sequence - b.sequence)) {
      this.#waiting.delete(write);
      this.#tell(write, occasion);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.clear();
  }

  #tell(write: StoredWrite, occasion: Occasion): void {
    const isFresh = occasion === 'fresh';
    const turn = this.#turns++;
    this.#last = this.#last
      .then(async () => {
        await this.#options.mirror.lanes.rendered(write);
        const refused = await this.#describe(write);
        if (isFresh && refused.errorName === 'SchemaMismatch') await this.#checkRelease(refused);
        if (!this.#isKept(write)) return;
        const all = [...this.#listenings].filter(
          ({ room = write.room, id = refused.id }) => room === write.room && id === refused.id,
        );
        const ready = all.filter(({ firstTurn }) => firstTurn <= turn);
        const listeners = ready.filter(({ told }) => !told.has(write)).map((it) => it.listener);
        for (const { told } of ready) told.add(write);
        notify(listeners, this.#options.report, refused);
        if (ready.length > 0) this.#untold.delete(write);
        else if (isFresh && all.length === 0) this.#report(write);
        else if (occasion !== 'replay') this.#reportLater(write);
      })
      .catch(this.#options.report);
  }

  /** What the app is shown of a write. */
  async detailsOf(write: StoredWrite): Promise<Omit<PendingWrite, keyof RoomWrite>> {
    const { room, timestampMs, removed } = write;
    const topic = joinName(write.topic, tableOfKey(write.key));
    const key = write.key && keyInTable(write.key);
    const [header] = contentOf(write).headers;
    const mutation = header?.key === MUTATION_HEADER && utf8Decode(header.value!).split(':')[0];
    return {
      ...{ room, topic, key },
      ...(mutation && { mutation }),
      value: await this.#valueOf(
        write,
        mutation || removed ? undefined : this.#options.topicOf(topic),
      ),
      record: { ...contentOf(write), timestampMs, removed },
    };
  }

  async #checkRelease({ topic, reason }: RefusedWrite): Promise<void> {
    const { topicOf, outdated } = this.#options;
    if (await isFormerField(topicOf(topic)?.value.schema, reason))
      outdated(`the server's ${topic} lacks a field that this page writes: reload the page`);
  }

  #isKept(write: StoredWrite): boolean {
    return !this.#isClosed && this.#options.mirror.refused.get(write.sequence) === write;
  }

  #reportLater(write: StoredWrite): void {
    this.#untold.add(write);
    this.#timer.set(START_MS, () => {
      for (const untold of this.#untold) if (this.#isKept(untold)) this.#report(untold);
      this.#untold.clear();
    });
  }

  #report({ room, topic, outcome }: StoredWrite): void {
    const { errorName, reason } = outcome as Failure;
    const text = `a write to ${topic} was refused, and nobody listens with \`onRefused\`: ${reason}`;
    this.#options.report(new RoomError({ errorName, reason: text }, room));
  }

  async #describe(write: StoredWrite): Promise<RefusedWrite> {
    const { mirror, publisher, clock, originOfRepeated } = this.#options;
    const { sequence } = write;
    const { errorName, reason } = write.outcome as Failure;
    const writer = mirror.writer!;
    return {
      ...{ id: idOf(writer, sequence), errorName, reason },
      ...(await this.detailsOf(write)),
      isKept: () => this.#isKept(write),
      discard: async () => void (await publisher.replace(writer, sequence)),
      async resend() {
        const timestampMs = clock.wallTimeMs();
        const origin = originOfResent(write);
        const again = (): StoredWrite => ({
          ...write,
          origin,
          ...(!origin && originOfRepeated(write)),
          timestampMs,
        });
        const [resent] = (await publisher.replace(writer, sequence, again)) ?? [];
        if (resent === undefined) throw new RangeError('the write was already discarded or resent');
        return resent;
      },
    };
  }

  /** By the topic's format if that is known and fits, otherwise as JSON, otherwise the bytes. */
  async #valueOf(write: StoredWrite, topic: AnyTopic | undefined): Promise<unknown> {
    const content = contentOf(write);
    const { value } = content;
    if (value === null) return null;
    const byTopic = topic && (() => topic.value.decode(lifted(topic, content).value!));
    for (const decode of [byTopic, serdes.json.deserialize])
      try {
        if (decode !== undefined) return await decode(value);
      } catch {
        // The next way may fit.
      }
    return value;
  }
}
