/**
 * Tests a consumer group with random operations. Members join, leave, vanish, change their subscriptions, or are slow
 * to give up partitions. Topics get more partitions. Writes to the coordinator's log are delayed or fail. The
 * coordinator restarts. These invariants must hold:
 *
 * - No two members of the group ever have the same partition.
 * - A restart of the coordinator does not change the group.
 * - In the end every partition has an owner. All members have the same number of partitions, or some members have one
 *   partition more than the others.
 * - If a new member joins after that, it gets its share, and no partition moves from one old member to another.
 */
import assert from 'node:assert/strict';
import { ErrorCode } from '@odradek/protocol';
import { runs } from '@odradek/ports/testing';
import * as fc from 'fast-check';
import { it } from 'vitest';
import { describeGroup, startBroker, stateOf, untilStable } from '../testing/consumer-group.ts';
import type { FakeBroker } from '../testing/fake-broker.ts';
import { TestMember } from '../testing/test-member.ts';
import type { TestMemberOptions } from '../testing/test-member.ts';

const CLIENTS = 6;
const SUBSCRIPTIONS: readonly Pick<TestMemberOptions, 'topics' | 'pattern'>[] = [
  { topics: ['words'] },
  { topics: ['words', 'numbers'] },
  { topics: [], pattern: '.*s' },
  { topics: [] },
];

type Step =
  | {
      readonly do: 'heartbeat' | 'leave' | 'vanish' | 'slow' | 'subscribe';
      readonly client: number;
      readonly choice: number;
    }
  | { readonly do: 'advance'; readonly ms: number }
  | { readonly do: 'everyone' | 'grow' | 'hold' | 'release' | 'lose' | 'refuse' | 'restart' };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      do: fc.constantFrom(
        ...(['heartbeat', 'heartbeat', 'heartbeat', 'heartbeat'] as const),
        ...(['leave', 'vanish', 'slow', 'subscribe'] as const),
      ),
      client: fc.nat(CLIENTS - 1),
      choice: fc.nat(SUBSCRIPTIONS.length - 1),
    }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      do: fc.constant('advance' as const),
      ms: fc.constantFrom(1, 500, 1_000, 5_000, 20_000, 45_000),
    }),
  },
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constantFrom(
        ...(['everyone', 'everyone', 'everyone', 'everyone', 'grow'] as const),
        ...(['hold', 'release', 'lose', 'refuse', 'restart'] as const),
      ),
    }),
  },
);

class History {
  readonly #broker: FakeBroker;
  readonly #members: TestMember[];
  readonly #busy = new Set<TestMember>();
  #created = 0;

  constructor(broker: FakeBroker) {
    this.#broker = broker;
    this.#members = Array.from({ length: CLIENTS }, (_, client) => this.#newMember(client));
  }

  async run(steps: readonly Step[]): Promise<void> {
    for (const each of steps) {
      await this.#take(each);
      await this.#broker.clock.settle();
      this.#checkOwners();
    }
    await this.#end();
  }

  async #take(each: Step): Promise<void> {
    const broker = this.#broker;
    switch (each.do) {
      case 'heartbeat':
        return this.#heartbeat(this.#members[each.client]!);
      case 'everyone':
        for (const member of this.#members) {
          this.#heartbeat(member);
          await broker.clock.settle();
          this.#checkOwners();
        }
        return;
      case 'leave': {
        const member = this.#members[each.client]!;
        if (!this.#busy.has(member) && member.epoch > 0) void member.leave();
        return;
      }
      case 'vanish':
        this.#members[each.client] = this.#newMember(each.client);
        return;
      case 'slow':
        this.#members[each.client]!.isSlow = each.choice > 1;
        return;
      case 'subscribe': {
        const { topics, pattern } = SUBSCRIPTIONS[each.choice]!;
        const member = this.#members[each.client]!;
        if (this.#busy.has(member)) return;
        member.topics = topics!;
        member.pattern = pattern ?? '';
        return;
      }
      case 'advance':
        return broker.clock.advance(each.ms);
      case 'grow':
        return this.#grow();
      case 'hold':
        broker.appends = 'hold';
        return;
      case 'release':
        broker.appends = 'commit';
        return broker.commitHeld();
      case 'lose':
        return broker.loseHeld(ErrorCode.NOT_ENOUGH_REPLICAS);
      case 'refuse':
        broker.appends = { refuse: ErrorCode.NOT_ENOUGH_REPLICAS };
        return;
      case 'restart':
        return broker.restart();
    }
  }

  #newMember(client: number): TestMember {
    this.#created += 1;
    return new TestMember(this.#broker, {
      memberId: `client-${client}-${this.#created}`,
      rebalanceTimeoutMs: 30_000,
      // The last two clients are static members.
      ...(client >= CLIENTS - 2 && { instanceId: `instance-${client}` }),
    });
  }

  /** Clients have only one heartbeat in flight. */
  #heartbeat(member: TestMember): void {
    if (this.#busy.has(member)) return;
    this.#busy.add(member);
    void member.heartbeat().finally(() => this.#busy.delete(member));
  }

  #grow(): void {
    const words = this.#broker.topics.get('words')!;
    if (words.partitions >= 12) return;
    this.#broker.topics.set('words', { ...words, partitions: words.partitions + 1 });
    this.#broker.coordinator.onTopicsChanged(['words']);
  }

  /** Clients that were removed from the group learn it with their next heartbeat, as in Kafka. */
  #checkOwners(): void {
    const known = new Set(describeGroup(this.#broker).members.map((it) => it.memberId));
    const owned = this.#members.filter((it) => known.has(it.memberId)).flatMap((it) => it.owned);
    assert.equal(new Set(owned).size, owned.length, owned.toSorted().join(' '));
  }

  async #end(): Promise<void> {
    const broker = this.#broker;
    broker.appends = 'commit';
    broker.commitHeld();
    await broker.clock.settle();
    // Static members that have vanished hold their instance ids until their sessions expire.
    await broker.clock.advance(60_000);
    const members = this.#members;
    for (const member of members) {
      member.isSlow = false;
      member.topics = ['words'];
      member.pattern = '';
    }
    await untilStable(broker, members);
    this.#checkBalance(members);
    const before = members.map((it) => it.owned);
    const further = new TestMember(broker, { memberId: 'further' });
    await untilStable(broker, [...members, further]);
    this.#checkBalance([...members, further]);
    for (const [at, { owned }] of members.entries())
      for (const partition of owned) assert.ok(before[at]!.includes(partition));

    const described = describeGroup(broker);
    await broker.restart();
    assert.deepEqual(describeGroup(broker), described);
    await broker.clock.advance(60_000);
    assert.equal(stateOf(broker), 'Empty');
    // Only the timer for expired offsets is left.
    assert.equal(broker.clock.pendingTimers, 1);
  }

  #checkBalance(members: readonly TestMember[]): void {
    const { partitions } = this.#broker.topics.get('words')!;
    const owned = members.flatMap((it) => it.owned);
    assert.equal(owned.length, partitions);
    assert.equal(new Set(owned).size, partitions);
    const loads = members.map((it) => it.owned.length);
    assert.ok(Math.max(...loads) - Math.min(...loads) <= 1, loads.join());
  }
}

it('keeps its invariants during random operations', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(step, { minLength: 10, maxLength: 120, size: 'max' }),
      async (steps) => {
        const broker = await startBroker();
        broker.addTopic('numbers', 3);
        await new History(broker).run(steps);
      },
    ),
    { numRuns: runs(30) },
  );
});
