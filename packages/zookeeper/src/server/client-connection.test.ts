/** Tests which input of a connection waits for the pause after another client's long request. */
import { WorkSlices, type Clock, type Connection } from '@odradek/ports';
import { utf8Encode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import type { Caller } from '../access/caller.ts';
import { ClientConnection } from './client-connection.ts';
import type { ServerParts } from './server-parts.ts';

it.each([
  { bytes: 4, answered: ['ruok'] },
  { bytes: 2_000, answered: [] },
])('answers $answered at once if $bytes bytes follow a long request', ({ bytes, answered }) => {
  let nowMs = 0;
  const clock: Clock = {
    wallTimeMs: () => nowMs,
    monotonicMs: () => nowMs,
    setTimeout: () => 0,
    clearTimeout() {},
  };
  const words: string[] = [];
  const parts = {
    clock,
    work: new WorkSlices(clock),
    random: { uint32: () => 0 },
    settings: { requestBytesMax: 1_000_000 },
    unsent: { bytes: 0 },
    logger: { debug() {} },
    answerWord: (word: string) => String(words.push(word)),
  } as unknown as ServerParts;
  const socket = { send: () => true, pause() {}, close() {} } as unknown as Connection;
  const connection = new ClientConnection(socket, {} as Caller, parts, () => {});
  parts.work.run(() => {
    nowMs += 100;
    return false;
  });
  connection.onBytes(utf8Encode('ruok'.padEnd(bytes)));
  expect(words).toEqual(answered);
});
