/**
 * The wire protocols of the servers of rooms, for the load generator. Each sends what the product's library sends, in
 * the same WebSocket messages, and throws at anything that it does not expect.
 */
import {
  decodeRecords,
  encodeContent,
  frameHead,
  FrameReader,
  PROTOCOL_VERSION,
  SUBPROTOCOL,
  type EarlyMessage,
  type FromPage,
  type FromServer,
  type MemberState,
} from '@odradek/rooms/wire';
import type { LinkTarget } from './light-link.ts';
import { TOPIC } from './room-app.ts';
import type { Product } from './room-servers.ts';
import type { Message } from './room-traffic.ts';

/** What a protocol knows of its client. */
export interface Member {
  readonly room: string;
  readonly user: string;
  send(message: Buffer | string): void;
  /** The client has what it has missed, or gets it next, and gets all further messages. */
  joined(): void;
  received(message: Message): void;
  answered(): void;
  /** Only for a client of Odradek that watches its room. */
  sawMembers?(states: readonly MemberState[]): void;
}

/** The state of one client. It outlives a connection, and resumes on the next one. */
export interface Protocol {
  /** Called before each connection. */
  target(): Pick<LinkTarget, 'path' | 'subprotocol' | 'isText'>;
  opened(): void;
  /** Takes a whole WebSocket message. */
  read(bytes: Buffer): void;
  publish(room: string, message: Message): void;
}

const unexpected = (what: unknown): Error =>
  new Error(`the server has sent ${JSON.stringify(what)}`);

function raw(member: Member): Protocol {
  let [known, isJoined] = [0, false];
  return {
    target: () => ({ path: `/${member.room}?${known}`, isText: true }),
    opened: () => void (isJoined = false),
    read(bytes) {
      if (bytes.length > 0) {
        known++;
        return member.received(JSON.parse(bytes.toString()) as Message);
      }
      if (isJoined) return member.answered();
      isJoined = true;
      member.joined();
    },
    publish: (room, message) => member.send(`${room} ${JSON.stringify(message)}`),
  };
}

const FRAME_LIMITS = { messageBytes: 2 ** 20, bodyBytes: 2 ** 24 };
const OF_TIMELINE = { last: 50, changes: true, views: true };

function odradek(member: Member): Protocol {
  const { room, user } = member;
  const writer = user.padEnd(21, '_');
  let frames: FrameReader;
  let after: { offset: number; timestampMs: number } | undefined;
  let early: EarlyMessage[];
  let [id, sequence] = [0, 0];
  const send = (message: FromPage, body: Uint8Array = Buffer.alloc(0)): void =>
    member.send(Buffer.concat([frameHead(message, body.length), body]));
  const handle = (message: FromServer, body: Uint8Array): void => {
    switch (message.type) {
      case 'records':
        for (const { offset, timestampMs, value } of decodeRecords(body)) {
          after = { offset, timestampMs };
          const text = Buffer.from(value!.buffer, value!.byteOffset, value!.length).toString();
          member.received(JSON.parse(text) as Message);
        }
        return;
      case 'written':
        return member.answered();
      case 'members':
        return member.sawMembers?.(message.set);
      case 'ping':
        return send({ type: 'pong' });
      case 'welcome':
        if (!message.takesEarly) member.send(Buffer.concat(early.map((it) => frameHead(it))));
        return;
      case 'joined':
      case 'delayed':
        return;
      case 'live':
        return member.joined();
      default:
        throw unexpected(message);
    }
  };
  return {
    target: () => ({ subprotocol: SUBPROTOCOL }),
    opened() {
      frames = new FrameReader(FRAME_LIMITS);
      early = [
        { type: 'join', room },
        { type: 'follow', room, topic: TOPIC, after, ...OF_TIMELINE, id: ++id },
      ];
      send({
        type: 'hello',
        version: PROTOCOL_VERSION,
        token: user,
        writer,
        ...(id > 1 && { user }),
        early,
      });
    },
    read(bytes) {
      frames.add(Buffer.from(bytes), true);
      for (let frame; (frame = frames.next());) handle(frame.message as FromServer, frame.body);
    },
    publish(to, message) {
      const value = Buffer.from(JSON.stringify(message));
      const body = encodeContent({ key: null, value, headers: [] });
      send({ type: 'write', sequence: ++sequence, room: to, topic: TOPIC }, body);
    },
  };
}

/** Engine.IO's packets begin with 0 (open), 2 (ping) or 4, and Socket.IO's in them with 0 (connect), 2 (event) or 3 (answer). */
function socketIo(member: Member): Protocol {
  let pid: string | undefined;
  let offset: string | undefined;
  let [id, isJoined] = [0, false];
  const emit = (...event: unknown[]): void => member.send(`42${id++}${JSON.stringify(event)}`);
  const joined = (): void => {
    isJoined = true;
    member.joined();
  };
  return {
    target: () => ({ path: '/socket.io/?EIO=4&transport=websocket', isText: true }),
    opened: () => void (isJoined = false),
    read(bytes) {
      const text = bytes.toString();
      if (text.startsWith('42')) {
        const event = JSON.parse(text.slice(2)) as [string, Message, string?];
        offset = event[2];
        return member.received(event[1]);
      }
      if (text.startsWith('43')) return isJoined ? member.answered() : joined();
      if (text === '2') return member.send('3');
      if (text.startsWith('0'))
        return member.send(`40${pid === undefined ? '' : JSON.stringify({ pid, offset })}`);
      if (!text.startsWith('40')) throw unexpected(text);
      const session = JSON.parse(text.slice(2)) as { pid?: string };
      if (pid !== undefined && pid !== session.pid) throw new Error('a session was not recovered');
      if (pid !== undefined) return joined();
      pid = session.pid;
      emit('join', member.room, null);
    },
    publish: (room, message) => emit('message', room, message),
  };
}

interface Publication {
  readonly data: Message;
  readonly offset: number;
}

interface CentrifugoReply {
  readonly push?: { readonly pub?: Publication };
  readonly connect?: object;
  readonly publish?: object;
  readonly subscribe?: {
    readonly epoch: string;
    readonly recovered?: boolean;
    readonly publications?: readonly Publication[];
  };
}

function centrifugo(member: Member): Protocol {
  let epoch: string | undefined;
  let [id, offset] = [0, 0];
  const command = (fields: object): string => JSON.stringify({ ...fields, id: ++id });
  const deliver = (publication: Publication): void => {
    offset = publication.offset;
    member.received(publication.data);
  };
  const handle = (line: string): void => {
    if (line === '{}') return member.send(line);
    const { push, connect, publish, subscribe } = JSON.parse(line) as CentrifugoReply;
    if (push?.pub) return deliver(push.pub);
    if (publish) return member.answered();
    if (connect) return;
    if (!subscribe || (epoch !== undefined && !subscribe.recovered)) throw unexpected(line);
    epoch = subscribe.epoch;
    subscribe.publications?.forEach(deliver);
    member.joined();
  };
  return {
    target: () => ({ path: '/connection/websocket', isText: true }),
    opened() {
      const position = epoch !== undefined && { recover: true, offset, epoch };
      const connect = command({ connect: { name: 'js' } });
      member.send(
        `${connect}\n${command({ subscribe: { channel: member.room, flag: 1, ...position } })}`,
      );
    },
    read: (bytes) => bytes.toString().trim().split('\n').forEach(handle),
    publish: (channel, data) => member.send(command({ publish: { channel, data } })),
  };
}

export const PROTOCOLS: Readonly<Record<Product, (member: Member) => Protocol>> = {
  raw,
  odradek,
  socketIo,
  centrifugo,
};
