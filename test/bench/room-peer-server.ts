/**
 * The least that passes messages on to the members of rooms, with `ws` or with Socket.IO. It checks nothing.
 * The arguments are a port, `plain` or `recovery`, and for Socket.IO a path from which the package is found.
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

/** The kernel lowers this to its own limit, which Go uses, too. With Node's default, a burst of clients has to wait. */
const BACKLOG = 65_535;

const [port, mode, packages] = process.argv.slice(2);
const recovers = mode === 'recovery';
const server = createServer();

/**
 * A socket is a member of the room in its path. The query is the number of the room's messages that it already has. A
 * message is `ROOM JSON`. Joining and sending get an empty answer.
 */
function serveRaw(): void {
  const members = new Map<string, Set<WebSocket>>();
  const history = new Map<string, Buffer[]>();
  new WebSocketServer({ server }).on('connection', (socket, request) => {
    const [joined = '', known] = request.url!.slice(1).split('?');
    members.set(joined, (members.get(joined) ?? new Set()).add(socket));
    socket.on('close', () => members.get(joined)!.delete(socket));
    for (const missed of history.get(joined)?.slice(Number(known)) ?? []) socket.send(missed);
    socket.send('');
    socket.on('error', () => {});
    socket.on('message', (data: Buffer) => {
      const space = data.indexOf(' ');
      const [room, message] = [data.toString('utf8', 0, space), data.subarray(space + 1)];
      if (recovers) history.set(room, [...(history.get(room) ?? []), message]);
      for (const member of members.get(room) ?? []) member.send(message);
      socket.send('');
    });
  });
}

function serveSocketIo(from: string): void {
  const { Server } = createRequire(from)('socket.io') as {
    Server: new (http: object, options: object) => IoServer;
  };
  const io = new Server(server, recovers ? { connectionStateRecovery: {} } : {});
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
server.listen(Number(port), '127.0.0.1', BACKLOG);
