/** Each product's own client library, behind one interface. Every call opens a connection of its own. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import WebSocket from 'ws';
import { connectToRooms, TOPIC } from './room-app.ts';

export interface Message {
  /** By the clock of the process that has the publisher and all members. */
  readonly sentMs: number;
  readonly padding: string;
}

/** Resolves when the server has acknowledged the message. */
export type Publish = (room: string, message: Message) => Promise<unknown>;

export interface RoomClients {
  /** Resolves when the member gets all further messages of the room. */
  member(room: string, user: string, onMessage: (message: Message) => void): Promise<void>;
  publisher(): Promise<Publish>;
}

export interface RoomServerAddress {
  readonly product: keyof typeof ROOM_CLIENTS;
  readonly url: string;
  /** A path from which a peer's client library is found. */
  readonly packages?: string;
}

interface IoClient {
  on(event: string, listener: (message: Message) => void): void;
  emitWithAck(event: string, room: string, data: unknown): Promise<unknown>;
}

interface CentrifugeClient {
  connect(): void;
  ready(): Promise<void>;
  publish: Publish;
  newSubscription(room: string): {
    on(event: string, listener: (publication: { data: Message }) => void): void;
    subscribe(): void;
    ready(): Promise<void>;
  };
}

type Open = (url: string, require: (name: string) => unknown) => RoomClients;

const raw: Open = (url) => ({
  async member(room, _, onMessage) {
    const socket = new WebSocket(`${url}/${room}`);
    await once(socket, 'message');
    socket.on('message', (data: Buffer) => onMessage(JSON.parse(data.toString()) as Message));
  },
  async publisher() {
    const socket = new WebSocket(url);
    await once(socket, 'message');
    const unanswered: ((answer: unknown) => void)[] = [];
    socket.on('message', (answer) => unanswered.shift()!(answer));
    return (room, message) => {
      socket.send(`${room} ${JSON.stringify(message)}`);
      return new Promise((resolve) => unanswered.push(resolve));
    };
  },
});

const odradek: Open = (url) => ({
  async member(name, user, onMessage) {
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
  },
  async publisher() {
    const client = await connectToRooms(url, 'publisher');
    return async (room, value) => {
      const outcome = await (await client.room(room).publish(TOPIC, { value })).settled();
      if (outcome.state === 'refused') throw new Error(`a write was refused: ${outcome.reason}`);
    };
  },
});

const socketIo: Open = (url, require) => {
  const { io } = require('socket.io-client') as { io(url: string, options: object): IoClient };
  const open = (): IoClient => io(url, { transports: ['websocket'], forceNew: true });
  return {
    async member(room, _, onMessage) {
      const socket = open();
      socket.on('message', onMessage);
      await socket.emitWithAck('join', room, null);
    },
    async publisher() {
      const socket = open();
      return (room, message) => socket.emitWithAck('message', room, message);
    },
  };
};

const centrifugo: Open = (url, require) => {
  const { Centrifuge } = require('centrifuge') as {
    Centrifuge: new (url: string, options: object) => CentrifugeClient;
  };
  const open = async (): Promise<CentrifugeClient> => {
    const client = new Centrifuge(`${url}/connection/websocket`, { websocket: WebSocket });
    client.connect();
    await client.ready();
    return client;
  };
  return {
    async member(room, _, onMessage) {
      const subscription = (await open()).newSubscription(room);
      subscription.on('publication', ({ data }) => onMessage(data));
      subscription.subscribe();
      await subscription.ready();
    },
    async publisher() {
      const client = await open();
      return (room, message) => client.publish(room, message);
    },
  };
};

const ROOM_CLIENTS = { raw, odradek, socketIo, centrifugo };

export const roomClientsFor = ({ product, url, packages }: RoomServerAddress): RoomClients =>
  ROOM_CLIENTS[product](url, (name) => createRequire(packages!)(name));
