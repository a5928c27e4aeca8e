/**
 * What peers of f2b2eff3 have told each other in the control topic (servers/make-talk.mjs). Today's code takes the place of
 * one of the two, and hears the other.
 */
import { setImmediate as settle } from 'node:timers/promises';
import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import * as rooms from '../../packages/rooms/src/entry.ts';
import type {
  ControlChannel,
  Participant,
  Sender,
} from '../../packages/rooms/src/server/log/control-channel.ts';
import { ErasureRollCall } from '../../packages/rooms/src/server/log/erasure-roll-call.ts';
import {
  OtherGroups,
  type GroupMark,
  type VariableMarks,
} from '../../packages/rooms/src/server/peers/shares/other-groups.ts';
import { Changes } from '../../packages/rooms/src/server/waiting.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { CONTROL, PEERS, appOf } from './servers/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

interface Message extends Sender {
  readonly group: GroupMark;
  readonly variables?: VariableMarks;
  readonly erasures: { address: string; questions?: unknown[]; answers?: unknown[] };
}

const stored = await storedData<{ messages: string[]; server: StoredFiles }>('peer-talk-f2b2eff3');
const messages = stored.messages.map((text) => JSON.parse(text) as Message);
const question = messages.find(({ erasures }) => erasures.questions?.length)!;
const answer = messages.find(({ erasures }) => erasures.answers?.length)!;
const variablesOf = ({ server }: Sender): Message =>
  messages.find((it) => it.server === server && it.variables)!;

/** The parts of a server that has the id of `own`, on a channel that confirms each message at once. */
function inPlaceOf(own: Message, other: Message) {
  const clock = new ManualClock();
  let participant!: Participant<object>;
  const channel = {
    serverId: own.server,
    changes: new Changes(clock),
    confirmed: { number: 1 },
    add: (added: Participant<object>) => (participant = added),
    send: () => 1,
  } as unknown as ControlChannel;
  return {
    parts: {
      channel,
      clock,
      logger: logRecorder(),
      heardIds: () => [other.server],
      isSharing: true,
    },
    async hear(message: Message): Promise<void> {
      participant.receive!(message);
      await settle();
    },
    nextFields: () => participant.collect!(10_000),
  };
}

it('erases its stores at such a question, and gives the answer that is expected', async () => {
  const { parts, hear, nextFields } = inPlaceOf(answer, question);
  const rollCall = new ErasureRollCall(parts, answer.erasures.address);
  const erased: unknown[] = [];
  rollCall.serve(async (scope) => void erased.push(scope));
  await hear(question);
  expect(erased).toEqual([{ room: 'shop' }]);
  expect(nextFields()).toEqual({ erasures: answer.erasures });
});

it('asks such a server to erase its stores, and waits for its answer', async () => {
  const { parts, hear, nextFields } = inPlaceOf(question, answer);
  const rollCall = new ErasureRollCall(parts, question.erasures.address);
  await hear(variablesOf(answer));
  let isDone = false;
  void rollCall.ask({ room: 'shop' }, []).then(() => (isDone = true));
  await settle();
  expect(nextFields()).toEqual({ erasures: question.erasures });
  expect(isDone).toBe(false);
  await hear(answer);
  expect(isDone).toBe(true);
});

it('names the variable that separates it from such a server, and tells its own', async () => {
  const { parts, hear, nextFields } = inPlaceOf(question, answer);
  const own = { group: question.group, variables: variablesOf(question).variables! };
  new OtherGroups(parts).own = own;
  await hear(variablesOf(answer));
  expect(parts.logger.lines).toMatchObject([
    { fields: { cause: expect.stringContaining('differs in SHOP_OWNERS:') } },
  ]);
  expect(nextFields()).toEqual(own);
});

it('marks the same secret as such a server does', async () => {
  await using folder = await temporaryFolder();
  await unpack(stored.server, folder.path);
  const config = { ...PEERS, 'odradek.rooms.peers.release': 'later' };
  const options = { app: appOf(rooms), dataDir: folder.path, port: 0, config };
  await using broker = await startBroker({ ...options, logger: logRecorder() });
  await using bus = await connect({ brokers: broker.brokers });
  // This makes the server send a message.
  await broker.recheck();
  const control = rooms.topic(CONTROL, { key: 'string', value: 'string' });
  let group: GroupMark | undefined;
  for await (const { value } of bus.consume(control, { from: 'earliest' })) {
    if (!value?.includes('"rechecks"')) continue;
    group = (JSON.parse(value) as Message).group;
    break;
  }
  expect(group?.[4]).toBe(question.group[4]);
});
