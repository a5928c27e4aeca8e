/** Tells from the messages of a session when the server should be asked about files. It works with a session of any version. */
import { targetOf } from '../../records/changes.ts';
import type { FrontContext } from '../front/room.ts';
import type { CopyUpdate, ToFront } from '../link.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { idsIn } from '../storage/file-ids.ts';

/** The fields that matter here, of all kinds of updates. */
interface AnyUpdate extends Partial<CopyUpdate> {
  readonly state?: string;
  readonly type?: string;
  readonly records?: readonly CopiedRecord[];
}

const recordsOf = (update: AnyUpdate): readonly CopiedRecord[] =>
  update.change?.records ?? update.records ?? [];

/** The files that the server's records refer to, as far as the message shows. */
export function referredIn(message: ToFront, { mirror }: FrontContext): string[] {
  if (message.type === 'update')
    return recordsOf(message.update as AnyUpdate).flatMap(({ value }) => idsIn(value));
  if (message.type !== 'writes') return [];
  return message.set.flatMap(({ outcome, body, sequence }) =>
    outcome?.state === 'sent' ? idsIn(body ?? mirror.get(sequence)?.body) : [],
  );
}

/** The files that the pending writes in the message refer to. */
export const writtenIn = (message: ToFront): string[] =>
  message.type === 'writes' ? message.set.flatMap((it) => (it.outcome ? [] : idsIn(it.body))) : [];

/** The room that the message shows to be denied, or that may have lost records. */
export function doubtedIn(message: ToFront, { wants }: FrontContext): string | undefined {
  if (message.type !== 'update') return undefined;
  const update = message.update as AnyUpdate;
  const isDoubted =
    update.state === 'denied' ||
    update.type === 'reset' ||
    update.change?.isFirst ||
    recordsOf(update).some((record) => record.value === null || targetOf(record) !== undefined);
  return isDoubted ? wants.rooms.get(message.id) : undefined;
}

/** A store ends a second after its last listener. */
const RECENT_MS = 5_000;

/** A changed row does not tell which files it has lost. But a page that stops showing a file just then has probably lost it. */
export class RecentChanges {
  readonly #front: FrontContext;
  /** By room. */
  readonly #untilMs = new Map<string, number>();

  constructor(front: FrontContext) {
    this.#front = front;
  }

  hear(message: ToFront): void {
    if (message.type !== 'update' || recordsOf(message.update as AnyUpdate).length === 0) return;
    const room = this.#front.wants.rooms.get(message.id);
    if (room === undefined) return;
    if (!this.#untilMs.has(room))
      for (const other of this.#untilMs.keys()) if (!this.has(other)) this.#untilMs.delete(other);
    this.#untilMs.set(room, this.#front.clock.monotonicMs() + RECENT_MS);
  }

  has(room: string): boolean {
    return this.#front.clock.monotonicMs() < (this.#untilMs.get(room) ?? -Infinity);
  }
}
