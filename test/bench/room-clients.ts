/** Each product's own client library, behind one interface. Every call opens a connection of its own. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import WebSocket from 'ws';
import { connectToRooms, TOPIC } from './room-app.ts';
import type { Product, RoomServerAddress } from './room-servers.ts';
import type { Message } from './room-traffic.ts';

/** Resolves when the server has acknowledged the message. */
export type Publish = (message: Message) => Promise<unknown>;

/** Resolves when the member gets all further messages of the room. */
export type Join = (
  room: string,
  user: string,
  onMessage: (message: Message) => void,
) => Promise<Publish>;

interface IoClient {
  on(event: string, listener: (message: Message) => void): void;
  emitWithAck(event: string, room: string, data: unknown): Promise<unknown>;
}

interface CentrifugeClient {
  connect(): void;
  newSubscription(room: string): {
    on(event: string, listener: (publication: { data: Message }) => void): void;
    subscribe(): void;
    publish: Publish;
    ready(): Promise<void>;
  };
}

type Open = (url: string, require: (name: string) => unknown) => Join;

const raw: Open = (url) => async (room, _, onMessage) => {
  const socket = new WebSocket(`${url}/${room}`);
  await once(socket, 'message');
  const unanswered: ((answer: unknown) => void)[] = [];
  socket.on('message', (data: Buffer) =>
    data.length === 0
      ? unanswered.shift()!(data)
      : onMessage(JSON.parse(data.toString()) as Message),
  );
  return (message) => {
    socket.send(`${room} ${JSON.stringify(message)}`);
    return new Promise((resolve) => unanswered.push(resolve));
  };
};

const odradek: Open = (url) => async (name, user, onMessage) => {
  const room = (await connectToRooms(url, user)).room(name);
  // The room is empty, so beginning at its start loses nothing while the request is under way.
  void (async () => {
    for await (const { value } of room.follow<Message>(TOPIC, { from: 'earliest' }))
      onMessage(value);
  })();
  await new Promise<void>((resolve) => {
    const look = (): void => void (room.getSnapshot().state === 'joined' && resolve());
    room.subscribe(look);
    look();
  });
  return async (value) => {
    const outcome = await (await room.publish(TOPIC, { value })).settled();
    if (outcome.state === 'refused') throw new Error(`a write was refused: ${outcome.reason}`);
  };
};

const socketIo: Open = (url, require) => {
  const { io } = require('socket.io-client') as { io(url: string, options: object): IoClient };
  return async (room, _, onMessage) => {
    const socket = io(url, { transports: ['websocket'], forceNew: true });
    socket.on('message', onMessage);
    await socket.emitWithAck('join', room, null);
    return (message) => socket.emitWithAck('message', room, message);
  };
};

const centrifugo: Open = (url, require) => {
  const { Centrifuge } = require('centrifuge') as {
    Centrifuge: new (url: string, options: object) => CentrifugeClient;
  };
  return async (room, _, onMessage) => {
    const client = new Centrifuge(`${url}/connection/websocket`, { websocket: WebSocket });
    const subscription = client.newSubscription(room);
    subscription.on('publication', ({ data }) => onMessage(data));
    subscription.subscribe();
    client.connect();
    await subscription.ready();
    return (message) => subscription.publish(message);
  };
};

const ROOM_CLIENTS: Readonly<Record<Product, Open>> = { raw, odradek, socketIo, centrifugo };

export const libraryOf = ({ product, url, packages }: RoomServerAddress): Join =>
  ROOM_CLIENTS[product](url, (name) => createRequire(packages!)(name));
