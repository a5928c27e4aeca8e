/**
 * Lets an assignor find the group member with the fewest or the most partitions without scanning all members. A
 * member's load is its number of partitions, and a level is the set of members with the same load. Members are
 * identified by their index in the assignor's member list.
 */
export class LoadLevels {
  readonly #loads: readonly number[];
  /** The members by load. Within a level, the member that was added first is found first. */
  readonly #levels = new Map<number, Set<number>>();
  #lowest = Infinity;
  #highest = -Infinity;

  /** `loads` has the number of partitions by member. Call `moved` when it has changed for one of `members`. */
  constructor(members: Iterable<number>, loads: readonly number[]) {
    this.#loads = loads;
    for (const member of members) this.#add(member, loads[member]!);
  }

  get fewest(): number | undefined {
    return this.#firstFrom(this.#lowest, 1);
  }

  get most(): number | undefined {
    return this.#firstFrom(this.#highest, -1);
  }

  moved(member: number, from: number): void {
    if (this.#levels.get(from)?.delete(member) === true) this.#add(member, this.#loads[member]!);
  }

  delete(member: number): void {
    this.#levels.get(this.#loads[member]!)?.delete(member);
  }

  #add(member: number, load: number): void {
    const level = this.#levels.get(load);
    if (level === undefined) this.#levels.set(load, new Set([member]));
    else level.add(member);
    this.#lowest = Math.min(this.#lowest, load);
    this.#highest = Math.max(this.#highest, load);
  }

  #firstFrom(start: number, step: 1 | -1): number | undefined {
    for (let load = start; load >= this.#lowest && load <= this.#highest; load += step) {
      const first = this.#levels.get(load)?.values().next().value;
      if (first === undefined) continue;
      if (step === 1) this.#lowest = load;
      else this.#highest = load;
      return first;
    }
    return undefined;
  }
}
