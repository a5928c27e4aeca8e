/**
 * The least that passes messages on to the members of rooms, with `ws` or with Socket.IO. It checks and stores nothing.
 * The arguments are a port, and for Socket.IO a path from which the package is found.
 */
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { WebSocketServer, type WebSocket } from 'ws';

interface IoSocket {
  on(event: string, listener: (room: string, data: unknown, answer: () => void) => void): void;
  join(room: string): void;
}

interface IoServer {
  on(event: 'connection', listener: (socket: IoSocket) => void): void;
  to(room: string): { emit(event: string, data: unknown): void };
}

const [port, packages] = process.argv.slice(2);
const server = createServer();

/** A socket is a member of the room in its path. A message is `ROOM JSON`. Joining and sending get an empty answer. */
function serveRaw(): void {
  const members = new Map<string, WebSocket[]>();
  new WebSocketServer({ server }).on('connection', (socket, request) => {
    const joined = request.url!.slice(1);
    members.set(joined, [...(members.get(joined) ?? []), socket]);
    socket.send('');
    socket.on('error', () => {});
    socket.on('message', (data: Buffer) => {
      const space = data.indexOf(' ');
      for (const member of members.get(data.toString('utf8', 0, space)) ?? [])
        member.send(data.subarray(space + 1));
      socket.send('');
    });
  });
}

function serveSocketIo(from: string): void {
  const { Server } = createRequire(from)('socket.io') as { Server: new (http: object) => IoServer };
  const io = new Server(server);
  io.on('connection', (socket) => {
    socket.on('join', (room, _, answer) => {
      socket.join(room);
      answer();
    });
    socket.on('message', (room, message, answer) => {
      io.to(room).emit('message', message);
      answer();
    });
  });
}

if (packages === undefined) serveRaw();
else serveSocketIo(packages);
server.listen(Number(port), '127.0.0.1');
