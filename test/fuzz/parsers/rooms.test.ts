/** Gives damaged frames, records and changes of rows to the readers of a room server. */
import { MalformedFrame, utf8Encode } from '@odradek/protocol';
import { applyPatch } from '@odradek/rooms/records';
import { FrameReader, InvalidFrame, decodeContent } from '@odradek/rooms/wire';
import { checkMessage } from '../../../packages/rooms/src/server/connections/check-message.ts';
import { bodyOf, frameOf } from '../../rooms/hosting/hand-made-page.ts';
import { fuzz } from '../harness/fuzz.ts';
import { repeated } from '../harness/mutation.ts';

const ROUNDS = 300;
const LIMITS = { messageBytes: 128 * 1024, bodyBytes: 320 * 1024 };
const BODY = bodyOf({ key: 'k', value: { a: 1 }, headers: { name: 'text' } });
const ABOUT = { room: 'team/1', topic: 'tasks' };
const FRAMES = [
  frameOf({ type: 'hello', version: 1, writer: 'w', token: 't' }),
  frameOf({ type: 'follow', id: 1, ...ABOUT, after: { offset: 1, timestampMs: 2 }, last: 50 }),
  frameOf({ type: 'write', sequence: 1, ...ABOUT, removed: ['a'] }, BODY),
  frameOf({ type: 'signal', room: 'team/1', name: 'cursor', data: '{}' }),
];

fuzz<Uint8Array>(
  {
    name: 'the frames of a page',
    wellFormed: (randomness) =>
      Uint8Array.of(...randomness.pick(FRAMES), ...randomness.pick(FRAMES)),
    costly: {
      pings: (size) => Buffer.alloc(size, frameOf({ type: 'ping' })),
      objects: (size) => frameOf({ type: 'ping', x: Array.from({ length: size / 4 }, () => ({})) }),
      headers: (size) =>
        frameOf(
          { type: 'write', sequence: 1, ...ABOUT },
          Buffer.concat([Uint8Array.of(0, 0, 0, 0, 0, 0xff, 0x7f), new Uint8Array(size)]),
        ),
    },
    run(bytes) {
      const reader = new FrameReader(LIMITS);
      reader.add(bytes, false);
      for (let frame; (frame = reader.next());)
        if (checkMessage(frame.message).type === 'write') decodeContent(frame.body, 1024);
      return 'accepted';
    },
    isRefusal: (error) => error instanceof InvalidFrame || error instanceof MalformedFrame,
  },
  ROUNDS,
);

const ROW = { owner: 'ann', done: false };

fuzz(
  {
    name: 'the changed fields of a row',
    wellFormed: () => String.raw`{"a":[1,{"b":"\"},:"}], "\u0064one" : true,"":null}`,
    words: ['{', '}', '[', ']', '"', '\\', ',', ':', '"owner":1,', '"__proto__":{},'],
    costly: {
      fields: (size) => `{${Array.from({ length: size / 10 }, (_, n) => `"${n}":0`).join()}}`,
      escapes: (size) => `{"a":"${repeated('\\"', size / 2)}"}`,
    },
    run(changed) {
      const bytes = utf8Encode(changed);
      const merged = applyPatch(utf8Encode(JSON.stringify(ROW)), bytes, []);
      const [found, fields] = [merged, bytes].map((it) => JSON.parse(Buffer.from(it).toString()));
      // A rule must see the row that readers get.
      if (JSON.stringify(found) !== JSON.stringify({ ...ROW, ...fields }))
        throw new Error('the merged row has other fields');
      return 'accepted';
    },
    isRefusal: (error) => error instanceof SyntaxError,
  },
  ROUNDS,
);
