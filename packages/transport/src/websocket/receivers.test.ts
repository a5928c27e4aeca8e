import { once } from 'node:events';
import * as ws from 'ws';
import { expect, it } from 'vitest';
import { Receivers, type FrameHandler, type Reading, type ReceiverClass } from './receivers.ts';

const { Receiver } = ws as unknown as { readonly Receiver: ReceiverClass };
const BINARY = 0x82;

/** A client's frame with a mask of zeros. `lengthBytes` may be more than the length needs. */
function frame(first: number, text: string, lengthBytes = text.length < 126 ? 0 : 2): Buffer {
  const length = Buffer.alloc(lengthBytes);
  if (lengthBytes > 0) length.writeUIntBE(text.length, lengthBytes - 2, 2);
  const marker = lengthBytes === 0 ? text.length : lengthBytes === 2 ? 126 : 127;
  return Buffer.concat([
    Buffer.of(first, 0x80 | marker),
    length,
    Buffer.alloc(4),
    Buffer.from(text),
  ]);
}

class Client implements FrameHandler {
  readonly events: string[] = [];
  reading: Reading | undefined;
  readonly #receivers: Receivers;

  constructor(receivers: Receivers) {
    this.#receivers = receivers;
  }

  send(bytes: Buffer): void {
    this.reading = this.#receivers.read(bytes, this, this.reading);
  }

  onBinary = (fragments: readonly Uint8Array[]): void => this.#note(Buffer.concat(fragments));
  onText = (): void => this.#note('text');
  onPing = (): void => this.#note('ping');
  onCloseFrame = (code: number): void => this.#note(code);
  onInvalid = (code: number): void => this.#note(code);

  #note(event: unknown): void {
    this.events.push(String(event));
  }
}

const LONG = 'x'.repeat(200);

it.each([
  ['whole messages', [frame(BINARY, 'a'), frame(BINARY, LONG)], ['a', LONG], false],
  ['a ping and a pong', [frame(0x89, 'p'), frame(0x8a, 'p')], ['ping'], false],
  ['fragments', [frame(0x02, 'a'), frame(0x89, ''), frame(0x80, 'b')], ['ping', 'ab'], true],
  ['a long length', [frame(BINARY, 'a', 8), frame(BINARY, 'b')], ['a', 'b'], true],
  ['a text', [frame(0x81, 'a')], ['text'], true],
  ['a close frame', [frame(0x88, '')], ['1005'], true],
])('keeps connections apart wherever a read ends in %s', (_, frames, events, keepsReceiver) => {
  const receivers = new Receivers(Receiver, 1000);
  const bytes = Buffer.concat(frames);
  for (let cut = 1; cut < bytes.length; cut++) {
    const client = new Client(receivers);
    const other = new Client(receivers);
    for (const part of [bytes.subarray(0, cut), bytes.subarray(cut)]) {
      client.send(part);
      other.send(frame(BINARY, 'other'));
    }
    expect([client.events, client.reading !== undefined]).toEqual([events, keepsReceiver]);
    expect([other.events, other.reading]).toEqual([['other', 'other'], undefined]);
  }
});

it.each([
  ['an unknown opcode', frame(0x83, ''), '1002'],
  ['no mask', Buffer.of(BINARY, 0), '1002'],
  ['too many bytes', frame(BINARY, LONG), '1009'],
])('reports a frame with %s only to its own connection', async (_, bytes, code) => {
  const receivers = new Receivers(Receiver, 100);
  const client = new Client(receivers);
  const other = new Client(receivers);
  client.send(Buffer.concat([frame(BINARY, 'a'), bytes]));
  other.send(frame(BINARY, 'other'));
  await once(client.reading!.receiver, 'error');
  expect([client.events, other.events]).toEqual([['a', code], ['other']]);
});
