/** Takes the changes of a database into the log, each once. The store knows the last position of each room and topic. */
import { problemOfRoom } from '../../records/keys.ts';
import { eventKeysOf } from '../admission/event-keys.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import type { Services } from '../services.ts';
import type { OutsideChange, Witness } from './api.ts';
import { chunksOf, recordsOfChunk, type Source } from './chunks.ts';
import { isNewEvent } from './validate-change.ts';
import { Turns } from '../users/turns.ts';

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
  ): Promise<Witness> {
    return this.#turns.run(`${topic}|${room}`, async () => {
      const log = this.#services.logs.of(topic, room);
      const problem = problemOfRoom(room);
      if (problem !== undefined && !changes.every(({ isVoid }) => isVoid))
        throw new RangeError(problem);
      let position = -1;
      for (const chunk of chunksOf(room, changes))
        position = await this.#append(log, source, room, chunk);
      const { client, nextOffset } = log.partition;
      return { partition: client.partition, room, position, endOffset: nextOffset };
    });
  }

  /** Resolves with the position of the room. */
  async #append(
    log: RoomLog,
    source: Source,
    room: string,
    chunk: readonly OutsideChange[],
  ): Promise<number> {
    const { serverWriter, rechecks } = this.#services;
    const { partition } = log;
    const id = source.writer;
    const sequence = chunk.at(-1)!.position;
    const bytes = chunk.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
    let last = -1;
    rechecks.expectRecord();
    const { offset } = await serverWriter.submit(log, bytes, {
      room,
      key: null,
      author: null,
      needsPrevious: false,
      scope: 'room',
      as: { writer: { id, key: id, mayBeRepeated: false }, sequence },
      async decide(_, own) {
        last = await partition.ask(({ writes }) => writes.last(room, id));
        const eventKeyOf = eventKeysOf(partition, own);
        const rest = chunk
          .filter(({ position }) => position > last)
          .map((it, at) =>
            partition.hasRows && isNewEvent(it) ? { ...it, key: it.key + eventKeyOf(at) } : it,
          );
        const isAwaited = partition.router.rounds.isOpen(room);
        return rest.some(({ isVoid }) => isAwaited || !isVoid)
          ? { records: recordsOfChunk(source, room, rest) }
          : { offset: -1 };
      },
    });
    return offset < 0 ? last : sequence;
  }
}
