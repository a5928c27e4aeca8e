/**
 * Runs random operations on a group whose members use the classic protocol or the new protocol (KIP-848). As members
 * join and leave, the group changes its type several times, between classic group and consumer group. The test checks
 * that no two members own a partition at the same time, and that every partition has an owner at the end.
 */
import assert from 'node:assert/strict';
import { ErrorCode } from '@odradek/protocol';
import { runs } from '@odradek/ports/testing';
import * as fc from 'fast-check';
import { it } from 'vitest';
import { ClassicMember } from '../testing/classic-member.ts';
import { describeGroup, startBroker } from '../testing/consumer-group.ts';
import type { FakeBroker } from '../testing/fake-broker.ts';
import { TestMember } from '../testing/test-member.ts';

const CLIENTS = 6;
const PARTITIONS = 4;
/** More than a group needs after the worst step. */
const SETTLING_SECONDS = 200;

type Step =
  | { readonly do: 'step' | 'leave' | 'vanish' | 'switch'; readonly client: number }
  | { readonly do: 'advance'; readonly ms: number }
  | { readonly do: 'everyone' | 'hold' | 'release' | 'lose' | 'refuse' | 'restart' };

const client = fc.nat(CLIENTS - 1);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ do: fc.constant('step' as const), client }) },
  {
    weight: 3,
    arbitrary: fc.record({
      do: fc.constantFrom('leave' as const, 'vanish' as const, 'switch' as const),
      client,
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant('advance' as const),
      ms: fc.constantFrom(1, 1_000, 3_000, 10_000, 30_000),
    }),
  },
  {
    weight: 10,
    arbitrary: fc.record({
      do: fc.constantFrom(
        ...(['everyone', 'everyone', 'everyone', 'everyone', 'everyone'] as const),
        ...(['hold', 'release', 'lose', 'refuse', 'restart'] as const),
      ),
    }),
  },
);

type Client = TestMember | ClassicMember;

class History {
  readonly #broker: FakeBroker;
  readonly #clients: Client[];
  readonly #busy = new Set<Client>();

  constructor(broker: FakeBroker) {
    this.#broker = broker;
    this.#clients = Array.from({ length: CLIENTS }, (_, at) => this.#newClient(at));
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
      case 'step':
        return this.#step(this.#clients[each.client]!);
      case 'everyone':
        return this.#everyone();
      case 'leave': {
        const leaving = this.#clients[each.client]!;
        if (!this.#busy.has(leaving)) this.#leave(leaving);
        return;
      }
      case 'vanish':
        this.#clients[each.client] = this.#newClient(each.client);
        return;
      case 'switch':
        // The client is restarted with another protocol.
        if (!this.#busy.has(this.#clients[each.client]!)) {
          this.#leave(this.#clients[each.client]!);
          this.#clients[each.client] = this.#newClient(each.client + 1);
        }
        return;
      case 'advance':
        return broker.clock.advance(each.ms);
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

  #newClient(kind: number): Client {
    if (kind % 3 === 0) return new TestMember(this.#broker, { rebalanceTimeoutMs: 30_000 });
    return new ClassicMember(this.#broker, kind % 3 === 1 ? 'eager' : 'cooperative');
  }

  async #everyone(): Promise<void> {
    for (const each of this.#clients) {
      this.#step(each);
      await this.#broker.clock.settle();
      this.#checkOwners();
    }
  }

  #leave(member: Client): void {
    void member.leave();
    member.forget();
  }

  #step(member: Client): void {
    if (this.#busy.has(member)) return;
    // A client that was removed may join again before it learns that. It gives up its partitions with the response.
    if (!this.#knownIds().has(member.memberId)) member.forget();
    this.#busy.add(member);
    const done = member instanceof TestMember ? member.heartbeat() : member.step();
    void done.finally(() => this.#busy.delete(member));
  }

  #knownIds(): ReadonlySet<string> {
    const { members } = this.#broker.coordinator.describeGroups(
      { groups: ['readers'], includeAuthorizedOperations: false },
      { apiVersion: 5, clientId: '', clientHost: '' },
    ).groups[0]!;
    return new Set(
      [...members, ...describeGroup(this.#broker).members].map((each) => each.memberId),
    );
  }

  #owned(): readonly string[] {
    const known = this.#knownIds();
    return this.#clients
      .filter((each) => known.has(each.memberId))
      .flatMap((each) => each.owned.map((partition) => String(partition).replace('words-', '')))
      .toSorted();
  }

  #checkOwners(): void {
    const owned = this.#owned();
    assert.equal(new Set(owned).size, owned.length, owned.join(' '));
  }

  async #end(): Promise<void> {
    const broker = this.#broker;
    broker.appends = 'commit';
    broker.commitHeld();
    let stableSeconds = 0;
    for (let second = 0; stableSeconds < 5; second++) {
      assert.ok(second < SETTLING_SECONDS, `the group does not settle: ${this.#owned().join(' ')}`);
      await this.#everyone();
      await broker.clock.advance(1_000);
      stableSeconds = this.#owned().length === PARTITIONS ? stableSeconds + 1 : 0;
    }
  }
}

it('keeps its invariants while the group changes its type', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(step, { minLength: 5, maxLength: 80, size: 'max' }),
      async (steps) => {
        await new History(await startBroker()).run(steps);
      },
    ),
    { numRuns: runs(30) },
  );
});
