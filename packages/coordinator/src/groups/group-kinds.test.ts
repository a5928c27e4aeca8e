/** Tests a coordinator that starts with only classic groups, and gets the other kinds while it runs. */
import { silentLogger, type Logger } from '@odradek/ports';
import { seededRandom } from '@odradek/ports/testing';
import { ErrorCode, MalformedFrame, Reader, type Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { encodeRecord, type CoordinatorRecord } from '../all-kinds/records.ts';
import { addConsumerGroups } from '../consumer-groups/index.ts';
import { consumerGroupCodec } from '../consumer-groups/record-codec.ts';
import { shareGroupCodec } from '../share-groups/groups/record-codec.ts';
import { addShareGroups, type ShareGroupHost } from '../share-groups/index.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { CoordinatorLoadError, GroupCoordinator, type GroupHost } from './index.ts';
import { kindOfKey, type GroupKindName, type KindCodec } from './records/codec.ts';

const offsetOf = (groupId: string): CoordinatorRecord => ({
  type: 'offsetCommit',
  groupId,
  topic: 'words',
  partition: 0,
  value: {
    offset: 7,
    leaderEpoch: -1,
    metadata: '',
    commitTimestampMs: 1_760_000_000_000,
    expireTimestampMs: -1,
    topicId: '0'.repeat(32) as Uuid,
  },
});
const EPOCH = { epoch: 3, metadataHash: 0 };
const consumer: CoordinatorRecord = { type: 'consumerGroupEpoch', groupId: 'new', value: EPOCH };
const share: CoordinatorRecord = { type: 'shareGroupEpoch', groupId: 'queue', value: EPOCH };

const unused = (): never => {
  throw new Error('an empty share group needs no states');
};
const shareGroups: ShareGroupHost = {
  states: { initialize: unused, delete: unused, summary: unused },
  endOffsets: unused,
  config: () => ({
    sessionTimeoutMs: 45_000,
    heartbeatIntervalMs: 5_000,
    assignmentIntervalMs: 0,
    membersMax: 10,
  }),
};

/** Every partition has the records as one batch. The host adds a kind only when the test says so. */
async function start(records: readonly CoordinatorRecord[], { canLoad = true } = {}) {
  const broker = new FakeBroker(seededRandom(1), { offsetsTopicPartitions: 1 });
  await broker.append(0, records.map(encodeRecord));
  const errors: string[] = [];
  const logger: Logger = {
    ...silentLogger,
    error: (message) => void errors.push(message),
    warn: (message) => void errors.push(message),
    child: () => logger,
  };
  const asked: { kind: GroupKindName; resolve(): void; reject(error: Error): void }[] = [];
  const loadKind: GroupHost['loadKind'] = (kind) =>
    new Promise<void>((resolve, reject) => asked.push({ kind, resolve, reject }));
  const { clock } = broker;
  const coordinator = new GroupCoordinator(
    Object.assign(broker, { logger }, canLoad && { loadKind }),
  );
  async function* batches(): AsyncIterable<Uint8Array> {
    yield* broker.logs.get(0)!;
  }
  return {
    clock,
    coordinator,
    asked,
    errors,
    load: (partition = 0, leaderEpoch = 1) => coordinator.load(partition, leaderEpoch, batches()),
    async add(kind: GroupKindName): Promise<void> {
      if (kind === 'consumer') addConsumerGroups(coordinator);
      else addShareGroups(coordinator, { shareGroups });
      asked.findLast((it) => it.kind === kind)?.resolve();
      await clock.settle();
    },
    listed() {
      const { errorCode, groups } = coordinator.listGroups({ statesFilter: [], typesFilter: [] });
      return errorCode === ErrorCode.NONE
        ? groups.map(({ groupId, groupType }) => `${groupType} ${groupId}`)
        : errorCode;
    },
  };
}

describe('a coordinator without added kinds', () => {
  it('asks for nothing when the log has only offsets, and takes a kind later', async () => {
    const { load, asked, listed, coordinator } = await start([offsetOf('old')]);
    await load();
    const { groups } = addConsumerGroups(coordinator).describe({
      groupIds: ['old'],
      includeAuthorizedOperations: false,
    });
    expect(groups[0]!.errorMessage).toBe('Group old is not a consumer group.');
    expect(listed()).toEqual(['classic old']);
    expect(asked).toEqual([]);
    expect(() => addConsumerGroups(coordinator)).toThrow('already has consumer groups');
  });

  it('waits in the middle of a batch for each kind, and skips no record', async () => {
    const records = [offsetOf('first'), share, offsetOf('middle'), consumer, offsetOf('last')];
    const { load, asked, listed, add, clock, errors } = await start(records);
    const loaded = load();
    await clock.advance(60_000);
    expect(asked.map((it) => it.kind)).toEqual(['share']);
    await add('share');
    expect(asked.map((it) => it.kind)).toEqual(['share', 'consumer']);
    expect(listed()).toBe(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    await add('consumer');
    await loaded;
    expect(listed()).toEqual([
      'consumer new',
      'share queue',
      'classic first',
      'classic middle',
      'classic last',
    ]);
    expect(errors).toEqual([]);
  });

  it('asks once for all shards, reports each failure, and tries again', async () => {
    const { load, asked, listed, add, clock, errors } = await start([consumer]);
    const loaded = Promise.all([load(0), load(1)]);
    await clock.settle();
    expect(asked).toHaveLength(1);
    asked[0]!.reject(new Error('offline'));
    await clock.advance(250);
    // A host that says it is done, but has added nothing, has failed too.
    asked[1]!.resolve();
    await clock.advance(499);
    expect(asked).toHaveLength(2);
    expect(errors).toEqual(Array(2).fill(expect.stringContaining('code for consumer groups')));
    expect(listed()).toBe(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    await clock.advance(1);
    expect(asked).toHaveLength(3);
    await add('consumer');
    await loaded;
    expect(listed()).toEqual(['consumer new', 'consumer new']);
  });

  it('continues at once when the kind arrives during a pause', async () => {
    const { load, asked, listed, add, clock } = await start([share]);
    const loaded = load();
    await clock.settle();
    asked[0]!.reject(new Error('offline'));
    await clock.settle();
    await add('share');
    await loaded;
    expect(listed()).toEqual(['share queue']);
    await clock.advance(60_000);
    expect(asked).toHaveLength(1);
  });

  it('stops asking when no shard waits, and asks again in a later epoch', async () => {
    const { load, asked, listed, add, clock, coordinator } = await start([consumer]);
    const first = load();
    await clock.settle();
    asked[0]!.reject(new Error('offline'));
    coordinator.unload(0);
    await first;
    await clock.advance(60_000);
    expect(asked).toHaveLength(1);
    const loads = [load(0, 2)];
    await clock.settle();
    loads.push(load(0, 3));
    await loads[0];
    await add('consumer');
    await loads[1];
    expect(asked).toHaveLength(2);
    expect(listed()).toEqual(['consumer new']);
  });

  it.each(['before', 'after'])('leaves no timer if it closes %s a failure', async (when) => {
    const { load, asked, clock, coordinator } = await start([share]);
    const loaded = load();
    await clock.settle();
    if (when === 'before') coordinator.close();
    asked[0]!.reject(new Error('offline'));
    await clock.settle();
    if (when === 'after') coordinator.close();
    await loaded;
    expect(clock.pendingTimers).toBe(0);
  });

  it('refuses the log if its host cannot load kinds', async () => {
    const { load, listed } = await start([offsetOf('old'), share], { canLoad: false });
    await expect(load()).rejects.toThrow(CoordinatorLoadError);
    expect(listed()).toEqual([]);
  });
});

it('knows the keys of each kind without the code of the kind', () => {
  const reads = (codec: KindCodec, keyNumber: number): boolean => {
    try {
      return codec.decode(keyNumber, new Reader(new Uint8Array()), null) !== undefined;
    } catch (error) {
      return error instanceof MalformedFrame;
    }
  };
  for (let keyNumber = 0; keyNumber < 300; keyNumber++) {
    const kind = kindOfKey(Uint8Array.of(keyNumber >> 8, keyNumber));
    expect(kind === 'consumer', `key ${keyNumber}`).toBe(reads(consumerGroupCodec, keyNumber));
    expect(kind === 'share', `key ${keyNumber}`).toBe(reads(shareGroupCodec, keyNumber));
  }
});
