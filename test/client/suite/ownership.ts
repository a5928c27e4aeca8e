/**
 * Remembers which member of a group owns which partition, for tests of rebalances. Also collects violations of the
 * ownership rules. For example, a partition must not be assigned to a member while another member still owns it.
 */
import type { RebalanceListener, TopicPartition } from '@odradek/client';
import { namesOf } from './context.ts';

export class Ownership {
  /** "+3 t-7": partition t-7 was assigned to member 3. "-3 t-7": it was revoked. "!3 t-7": it was lost. */
  readonly history: string[] = [];
  readonly violations: string[] = [];
  readonly #owners = new Map<string, number>();
  readonly #mayLose: boolean;

  /** With `mayLose`, it is no violation when a member loses partitions, for example because its session has expired. */
  constructor({ mayLose = false } = {}) {
    this.#mayLose = mayLose;
  }

  get size(): number {
    return this.#owners.size;
  }

  /** Call this after a member was killed. Its partitions then have no owner, so other members may get them. */
  killed(member: number): void {
    for (const [partition, owner] of this.#owners)
      if (owner === member) this.#owners.delete(partition);
  }

  listener(member: number): Required<RebalanceListener> {
    return {
      onAssigned: (partitions) =>
        this.#each('+', member, partitions, (partition, owner) => {
          if (owner !== undefined)
            this.violations.push(`${partition} was assigned to ${member} while ${owner} owned it`);
          this.#owners.set(partition, member);
        }),
      onRevoked: (partitions) =>
        this.#each('-', member, partitions, (partition, owner) => {
          if (owner !== member)
            this.violations.push(
              `${partition} was revoked from ${member}, but its owner is ${owner}`,
            );
          this.#owners.delete(partition);
        }),
      onLost: (partitions) =>
        this.#each('!', member, partitions, (partition, owner) => {
          if (!this.#mayLose) this.violations.push(`${member} lost ${partition}`);
          if (owner === member) this.#owners.delete(partition);
        }),
    };
  }

  #each(
    sign: string,
    member: number,
    partitions: readonly TopicPartition[],
    check: (partition: string, owner: number | undefined) => void,
  ): void {
    for (const partition of namesOf(partitions)) {
      this.history.push(`${sign}${member} ${partition}`);
      check(partition, this.#owners.get(partition));
    }
  }
}
