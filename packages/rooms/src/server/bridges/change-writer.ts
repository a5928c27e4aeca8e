/** Takes the changes of a database into the log, each once. The store knows the last position of each room and topic. */
import { tableOfKey } from '../../queries/tables.ts';
import { problemOfRoom } from '../../records/keys.ts';
import { eventKeysOf } from '../admission/event-keys.ts';
import { HAS_ORPHANS } from '../admission/orphans.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import type { Services } from '../services.ts';
import { AdoptionGuard } from './adoption-guard.ts';
import type { OutsideChange, WriteResult } from './api.ts';
import { withoutOvertaking } from './call-order.ts';
import { chunksOf, recordsOfChunk, transactionsOf, type Source } from './chunks.ts';
import { proofOfShown } from '../admission/shown-proofs.ts';
import { isNewEvent } from '../admission/validate-change.ts';
import { Turns } from '../users/turns.ts';

interface Appended {
  /** That of the room. */
  readonly position: number;
  readonly refused: ReadonlySet<OutsideChange>;
}

function withProofs(
  { services, room, topic }: { services: Services; room: string; topic: string },
  changes: readonly OutsideChange[],
): readonly OutsideChange[] {
  if (!changes.some(({ call }) => call)) return changes;
  return transactionsOf(changes).flatMap((group) => {
    const last = group.at(-1)!;
    if (!last.call) return group;
    const proof = proofOfShown(services, { ...last.call, room, topic }, group);
    return [...group.slice(0, -1), { ...last, call: { ...last.call, proof } }];
  });
}

export class ChangeWriter {
  readonly #services: Services;
  /** Each room and topic has one write at a time. Two that are decided together would both append the same events. */
  readonly #turns = new Turns(Infinity, 1);

  constructor(services: Services) {
    this.#services = services;
  }

  write(
    source: Source,
    room: string,
    topic: string,
    changes: readonly OutsideChange[],
  ): Promise<WriteResult> {
    return this.#turns.run(`${topic}|${room}`, async () => {
      const log = this.#services.logs.of(topic, room);
      const problem = problemOfRoom(room);
      if (problem !== undefined && !changes.every(({ isVoid }) => isVoid))
        throw new RangeError(problem);
      const place = { services: this.#services, room, topic };
      const guard = log.partition.hasRows ? AdoptionGuard.of(place, changes) : undefined;
      const refused: { position: number; problem: string }[] = [];
      let position = -1;
      for (const chunk of chunksOf(room, withProofs(place, changes))) {
        const appended = await this.#append(log, source, room, chunk, guard);
        position = appended.position;
        for (const change of appended.refused)
          refused.push({ position: change.position, problem: HAS_ORPHANS.reason });
      }
      const { client, nextOffset } = log.partition;
      const witness = { partition: client.partition, room, position, endOffset: nextOffset };
      return refused.length > 0 ? { ...witness, refused } : witness;
    });
  }

  async #append(
    log: RoomLog,
    source: Source,
    room: string,
    chunk: readonly OutsideChange[],
    guard: AdoptionGuard | undefined,
  ): Promise<Appended> {
    const { serverWriter, rechecks } = this.#services;
    const { partition } = log;
    const id = source.writer;
    const sequence = chunk.at(-1)!.position;
    const bytes = chunk.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
    let last = -1;
    let refused = new Set<OutsideChange>();
    rechecks.expectRecord();
    const { offset } = await serverWriter.submit(log, bytes, {
      room,
      key: null,
      author: null,
      needsPrevious: guard !== undefined,
      dependsOn: guard && ((key, change) => guard.dependsOn(key, change)),
      scope: 'room',
      as: { writer: { id, key: id, mayBeRepeated: false }, sequence },
      async decide(_, own) {
        last = await partition.ask(({ writes }) => writes.last(room, id));
        const eventKeyOf = eventKeysOf(partition, room, own);
        let rest = chunk
          .filter(({ position }) => position > last)
          .map((it, at) =>
            partition.hasRows && isNewEvent(it)
              ? { ...it, key: it.key + eventKeyOf(tableOfKey(it.key), at) }
              : it,
          );
        rest = await withoutOvertaking(partition, room, rest);
        if (guard !== undefined) {
          refused = await guard.refusedAmong(rest);
          rest = rest.map((it) => (refused.has(it) ? { ...it, isVoid: true } : it));
        }
        const isAwaited = partition.router.rounds.isOpen(room);
        return rest.some(({ isVoid }) => isAwaited || !isVoid)
          ? { records: recordsOfChunk(source, room, rest) }
          : { offset: -1 };
      },
    });
    return { position: offset < 0 ? last : sequence, refused };
  }
}
