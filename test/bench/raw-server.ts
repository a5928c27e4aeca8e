/**
 * A minimal server that benchmarks use as a baseline: it shows the best performance that the machine allows. A broker
 * is slower, because it also has to validate and store requests. Like a broker, the server exchanges length-prefixed
 * frames. The first command-line argument selects its mode:
 *
 *     drop      Answers each frame with a small frame.
 *     append    Appends the received bytes to a file, without a flush, and then answers like `drop`.
 *     flush     Like `append`, but answers only after a flush.
 *     send      Answers each frame with a large frame from memory.
 *     bare      Sends a small response whenever data arrives, and does not look for frames. This mode measures the
 *               startup time and the memory use of a plain Node server.
 */
import { fdatasync, open, readFileSync, writev } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { frameCounter } from './frame-counter.ts';

// `file` is for the modes `append` and `flush`. `keystore` is a PEM file with a key and a certificate. If it is given, the server
// uses TLS.
const [mode, file, keystore] = process.argv.slice(2) as [
  'drop' | 'append' | 'flush' | 'send' | 'bare',
  string | undefined,
  string | undefined,
];

const RESPONSE_BYTES = 60;
const FETCH_RESPONSE_BYTES = 4 * 1024 * 1024;
const GROUP_BYTES = 1024 * 1024;

const response = Buffer.alloc(4 + RESPONSE_BYTES);
response.writeInt32BE(RESPONSE_BYTES);
const fetchResponse = Buffer.alloc(4 + FETCH_RESPONSE_BYTES);
fetchResponse.writeInt32BE(FETCH_RESPONSE_BYTES);

const reply = (socket: Socket, frames: number, response: Buffer): void => {
  socket.cork();
  for (let i = 0; i < frames; i++) socket.write(response);
  socket.uncork();
};

const answerFrames = (socket: Socket): void => {
  const count = frameCounter();
  socket.on('data', (chunk: Buffer) =>
    reply(socket, count(chunk), mode === 'send' ? fetchResponse : response),
  );
};

const appendFrames =
  (fd: number) =>
  (socket: Socket): void => {
    const count = frameCounter();
    let queue: Buffer[] = [];
    let queuedBytes = 0;
    let unansweredFrames = 0;
    let isWriting = false;
    const flush = (): void => {
      if (isWriting || queue.length === 0) return;
      isWriting = true;
      const chunks = queue;
      const frames = unansweredFrames;
      queue = [];
      queuedBytes = 0;
      unansweredFrames = 0;
      const answer = (): void => {
        isWriting = false;
        reply(socket, frames, response);
        socket.resume();
        flush();
      };
      writev(fd, chunks, mode === 'flush' ? () => fdatasync(fd, answer) : answer);
    };
    socket.on('data', (chunk: Buffer) => {
      queue.push(chunk);
      queuedBytes += chunk.length;
      unansweredFrames += count(chunk);
      if (queuedBytes > GROUP_BYTES) socket.pause();
      flush();
    });
  };

const listen = (handle: (socket: Socket) => void): void => {
  const accept = (socket: Socket): void => {
    socket.on('error', () => {});
    handle(socket);
  };
  const pem = keystore === undefined ? undefined : readFileSync(keystore);
  const server =
    pem === undefined
      ? createServer({ noDelay: true }, accept)
      : createTlsServer({ noDelay: true, key: pem, cert: pem }, accept);
  server.listen(0, '127.0.0.1', () => {
    process.stdout.write(`${JSON.stringify(server.address())}\n`);
  });
};

if (mode === 'append' || mode === 'flush') {
  open(file!, 'w', (error, fd) => {
    if (error) throw error;
    listen(appendFrames(fd));
  });
} else
  listen(
    mode === 'bare' ? (socket) => socket.on('data', () => socket.write(response)) : answerFrames,
  );
