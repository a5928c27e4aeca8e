/** A page that only counts the rows that it gets. */
import { EventEmitter, once } from 'node:events';
import {
  decodeRecords,
  frameHead,
  FrameReader,
  PROTOCOL_VERSION,
  SUBPROTOCOL,
  type FromPage,
  type FromServer,
} from '@odradek/rooms/wire';
import { openLightLink, type LightLink } from './light-link.ts';
import { TOPIC } from './rows-data.ts';

export class RowsPage {
  readonly #frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  readonly #events = new EventEmitter();
  readonly #positions = new Map<string, { offset: number; timestampMs: number }>();
  #link: LightLink | undefined;
  #request = { id: 0, room: '', rows: 0 };

  async connect(port: number): Promise<void> {
    const target = { host: '127.0.0.1', port, path: '/bus', subprotocol: SUBPROTOCOL };
    const link = (this.#link = await openLightLink(target, (bytes) => {
      this.#frames.add(bytes, false);
      for (let frame; (frame = this.#frames.next());)
        this.#take(frame.message as FromServer, frame.body);
    }));
    link.onClose(() => {
      if (link === this.#link) this.#events.emit('error', new Error('the connection has ended'));
    });
    this.#send({ type: 'hello', version: PROTOCOL_VERSION, writer: 'reader', token: 'reader' });
    await once(this.#events, 'welcome');
  }

  close(): void {
    this.#link?.close();
    this.#link = undefined;
  }

  /** Joins a room, catches up and leaves. Returns how many rows have come. */
  async visit(room: string, from: 'start' | 'last visit'): Promise<number> {
    const { id } = (this.#request = { id: this.#request.id + 1, room, rows: 0 });
    const position = from === 'start' ? {} : { after: this.#positions.get(room)! };
    this.#send(
      { type: 'join', room },
      { type: 'follow', id, room, topic: TOPIC, changes: true, ...position },
    );
    await once(this.#events, 'live');
    this.#send({ type: 'leave', room });
    // No live record may move the position.
    this.#request.id++;
    return this.#request.rows;
  }

  #send(...messages: FromPage[]): void {
    this.#link!.send(Buffer.concat(messages.map((it) => frameHead(it))));
  }

  #take(message: FromServer, body: Uint8Array): void {
    if ('errorName' in message) this.#events.emit('error', new Error(message.reason));
    else if (message.type === 'ping') this.#send({ type: 'pong' });
    else if (message.type !== 'records') this.#events.emit(message.type);
    else if (message.id === this.#request.id)
      for (const { offset, timestampMs } of decodeRecords(body)) {
        this.#request.rows++;
        this.#positions.set(this.#request.room, { offset, timestampMs });
      }
  }
}
