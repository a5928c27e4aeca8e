/**
 * Runs random operations on one classic consumer group. Clients join, sync, commit, leave and disappear in any order.
 * At times the coordinator restarts, or its log is slow or refuses appends. These invariants must always hold:
 *
 * - Each generation has one leader. A successful SyncGroup returns the assignment that this leader has chosen for the
 *   member.
 * - No two members have the same instance id.
 * - Once an offset commit is acknowledged, that offset is never replaced by a smaller one. Clients see only commits
 *   that are in the coordinator's log.
 * - After a restart a stable group is unchanged.
 *
 * At the end of a run, every request must have been answered, and the state in memory must match the log.
 */
import assert from 'node:assert/strict';
import { batchesIn, ErrorCode, recordsIn } from '@odradek/protocol';
import { runs, seededRandom } from '@odradek/ports/testing';
import * as fc from 'fast-check';
import { it } from 'vitest';
import { OffsetsImage } from '../offsets/offsets-image.ts';
import type { ImageRecord } from '../groups/records/records.ts';
import { decodeRecord } from '../all-kinds/records.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { subscriptionTo, TestConsumer } from '../testing/test-consumer.ts';

const PARTITIONS = 2;
const CLIENTS = 5;
/** The last two clients are static members. */
const isStatic = (client: number): boolean => client >= 3;

type Step =
  | {
      readonly do: 'join' | 'joinAgain' | 'sync' | 'heartbeat' | 'leave' | 'vanish' | 'change';
      readonly client: number;
    }
  | { readonly do: 'commit'; readonly client: number; readonly partition: number }
  | { readonly do: 'advance'; readonly ms: number }
  /** All clients join and sync, as real clients do. */
  | { readonly do: 'convene' }
  | { readonly do: 'hold' | 'release' | 'lose' | 'refuse' | 'commitAgain' | 'restart' | 'delete' };

const client = fc.nat(CLIENTS - 1);
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({ do: fc.constantFrom('join' as const, 'sync' as const), client }),
  },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('heartbeat' as const), client }) },
  {
    weight: 3,
    arbitrary: fc.record({
      do: fc.constantFrom(
        'leave' as const,
        'vanish' as const,
        'change' as const,
        'joinAgain' as const,
      ),
      client,
    }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      do: fc.constant('commit' as const),
      client,
      partition: fc.nat(PARTITIONS - 1),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant('advance' as const),
      ms: fc.constantFrom(1, 500, 3_000, 6_000, 11_000),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      do: fc.constantFrom(
        'hold' as const,
        'release' as const,
        'lose' as const,
        'refuse' as const,
        'commitAgain' as const,
      ),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      do: fc.constantFrom(
        'convene' as const,
        'convene' as const,
        'restart' as const,
        'delete' as const,
      ),
    }),
  },
);

class History {
  readonly #broker: FakeBroker;
  readonly #clients: TestConsumer[];
  readonly #joining = new Set<TestConsumer>();
  readonly #syncing = new Set<TestConsumer>();
  readonly #leaders = new Map<string, string>();
  /** The largest acknowledged offset of each partition. */
  readonly #acknowledged: number[] = [];
  /** Committed offsets increase, which makes their order visible. */
  #lastOffset = 0;
  /** Incremented after a restart or a deletion. Generation numbers that were not stored can then occur again. */
  #era = 0;
  #unanswered = 0;
  /** Errors of checks in replies. No caller awaits these checks. */
  readonly #failures: unknown[] = [];

  constructor(broker: FakeBroker) {
    this.#broker = broker;
    this.#clients = Array.from({ length: CLIENTS }, (_, index) => this.#newClient(index));
  }

  async run(steps: readonly Step[]): Promise<void> {
    for (const each of steps) {
      await this.#step(each);
      await this.#broker.clock.settle();
      if (this.#failures.length > 0) throw this.#failures[0];
      await this.#checkOffsets();
      this.#checkMembers();
    }
    await this.#conclude();
  }

  async #step(each: Step): Promise<void> {
    const broker = this.#broker;
    switch (each.do) {
      case 'join':
        if (!this.#joining.has(this.#clients[each.client]!))
          this.#join(this.#clients[each.client]!);
        return;
      case 'joinAgain':
        return this.#join(this.#clients[each.client]!);
      case 'sync':
        return this.#sync(this.#clients[each.client]!);
      case 'convene':
        return this.#convene();
      case 'heartbeat':
        this.#clients[each.client]!.heartbeat();
        return;
      case 'leave':
        this.#clients[each.client]!.leave();
        return;
      case 'vanish':
        this.#clients[each.client] = this.#newClient(each.client);
        return;
      case 'change':
        this.#clients[each.client]!.protocols = [
          { name: 'range', metadata: subscriptionTo('words', `t${this.#lastOffset}`) },
        ];
        return;
      case 'commit':
        return this.#commit(this.#clients[each.client]!, each.partition);
      case 'advance':
        return broker.clock.advance(each.ms);
      case 'hold':
        broker.appends = 'hold';
        return;
      case 'release':
        return broker.commitHeld();
      case 'lose':
        return broker.loseHeld(ErrorCode.NOT_ENOUGH_REPLICAS);
      case 'refuse':
        if (broker.heldAppends === 0) broker.appends = { refuse: ErrorCode.NOT_LEADER_OR_FOLLOWER };
        return;
      case 'commitAgain':
        broker.commitHeld();
        broker.appends = 'commit';
        return;
      case 'restart':
        return this.#restart();
      case 'delete':
        return this.#delete();
    }
  }

  #newClient(index: number): TestConsumer {
    return new TestConsumer(this.#broker, {
      clientId: `c${index}`,
      groupInstanceId: isStatic(index) ? `static${index}` : null,
      rebalanceTimeoutMs: 8_000,
      apiVersion: [9, 3, 5, 9, 8][index]!,
    });
  }

  async #convene(): Promise<void> {
    for (const consumer of this.#clients) if (!this.#joining.has(consumer)) this.#join(consumer);
    await this.#broker.clock.advance(2_000);
    for (const consumer of this.#clients) if (!this.#joining.has(consumer)) this.#join(consumer);
    await this.#broker.clock.advance(6_000);
    for (const consumer of this.#clients) this.#sync(consumer);
    await this.#broker.clock.settle();
  }

  #join(consumer: TestConsumer): void {
    this.#joining.add(consumer);
    const era = this.#era;
    this.#check(consumer.join(), (reply) => {
      this.#joining.delete(consumer);
      if (reply.errorCode === ErrorCode.NONE)
        this.#checkLeader(`${era}/${reply.generationId}`, identityOf(reply.leader));
      else if (
        reply.errorCode === ErrorCode.UNKNOWN_MEMBER_ID ||
        reply.errorCode === ErrorCode.FENCED_INSTANCE_ID
      )
        consumer.memberId = '';
    });
  }

  #sync(consumer: TestConsumer): void {
    if (consumer.joined === undefined || this.#syncing.has(consumer)) return;
    this.#syncing.add(consumer);
    const { generation } = consumer;
    this.#check(
      consumer.sync((memberId) => `${generation} ${identityOf(memberId)}`),
      (reply) => {
        this.#syncing.delete(consumer);
        if (reply.errorCode === ErrorCode.NONE)
          assert.equal(consumer.assignment, `${generation} ${identityOf(consumer.memberId)}`);
      },
    );
  }

  #commit(consumer: TestConsumer, partition: number): void {
    const offset = ++this.#lastOffset;
    const era = this.#era;
    this.#check(consumer.commit(partition, offset), (errorCode) => {
      if (errorCode === ErrorCode.NONE && era === this.#era)
        this.#acknowledged[partition] = Math.max(offset, this.#acknowledged[partition] ?? 0);
    });
  }

  async #restart(): Promise<void> {
    const before = this.#describe();
    const isComparable = before.groupState === 'Stable' && this.#broker.heldAppends === 0;
    await this.#broker.restart();
    this.#era++;
    if (isComparable) assert.deepEqual(this.#describe(), before);
  }

  async #delete(): Promise<void> {
    const deleted = this.#broker.coordinator.deleteGroups({ groupsNames: ['readers'] });
    this.#broker.commitHeld();
    if (typeof this.#broker.appends === 'object') this.#broker.appends = 'commit';
    const errorCode = (await deleted).results[0]!.errorCode;
    if (errorCode !== ErrorCode.NONE) return;
    this.#era++;
    this.#acknowledged.length = 0;
  }

  #check<T>(request: Promise<T>, check: (reply: T) => void): void {
    this.#unanswered++;
    request
      .then((reply) => {
        this.#unanswered--;
        check(reply);
      })
      .catch((error: unknown) => this.#failures.push(error));
  }

  #checkLeader(generation: string, leader: string): void {
    assert.equal(leader, this.#leaders.get(generation) ?? leader);
    this.#leaders.set(generation, leader);
  }

  async #checkOffsets(): Promise<void> {
    const image = this.#imageOfLog();
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const seen = await this.#clients[0]!.committed(partition);
      assert.ok(
        seen >= (this.#acknowledged[partition] ?? -1),
        `offset ${seen} is visible after a later one was acknowledged`,
      );
      assert.equal(seen, image.offsets('readers')?.get('words')?.get(partition)?.offset ?? -1);
    }
  }

  #checkMembers(): void {
    const names = this.#describe().members.flatMap(({ groupInstanceId }) => groupInstanceId ?? []);
    assert.equal(new Set(names).size, names.length);
  }

  /** Stops all clients. All waits must end, all sessions must expire, and the group must become empty. */
  async #conclude(): Promise<void> {
    const broker = this.#broker;
    broker.commitHeld();
    broker.appends = 'commit';
    await broker.clock.advance(10 * 60_000);
    assert.equal(this.#unanswered, 0);
    const { groupState } = this.#describe();
    assert.match(groupState, /^(Empty|Dead)$/);
    // Only the timers for expired offsets and for pending appends may be left.
    assert.ok(broker.clock.pendingTimers <= 2);
    await this.#checkOffsets();
    await broker.restart();
    await this.#checkOffsets();
  }

  /** Describes members by client or instance, because a static member may have a new id. */
  #describe() {
    const request = { groups: ['readers'], includeAuthorizedOperations: false };
    const group = this.#broker.coordinator.describeGroups(request, {
      apiVersion: 5,
      clientId: '',
      clientHost: '',
    }).groups[0]!;
    const members = group.members.map((member) => ({
      ...member,
      memberId: identityOf(member.memberId),
    }));
    return { ...group, members: members.sort((a, b) => (a.memberId < b.memberId ? -1 : 1)) };
  }

  #imageOfLog(): OffsetsImage {
    const image = new OffsetsImage();
    for (const bytes of this.#broker.logs.get(0) ?? []) {
      for (const batch of batchesIn(bytes)) {
        for (const { key, value } of recordsIn(batch)) {
          const record = decodeRecord(key!, value);
          if (record.type !== 'unknown') image.replay(record as ImageRecord);
        }
      }
    }
    return image;
  }
}

function identityOf(memberId: string): string {
  return memberId.startsWith('static') ? memberId.slice(0, 'static0'.length) : memberId;
}

it('keeps its invariants during random operations', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(step, { minLength: 10, maxLength: 100, size: 'max' }),
      fc.nat(),
      async (steps, seed) => {
        const broker = await FakeBroker.start(seededRandom(seed), {
          initialRebalanceDelayMs: 2_000,
        });
        await new History(broker).run(steps);
      },
    ),
    { numRuns: runs(20) },
  );
});
