/** Without a `name`, a second audience looks like changed options. Those come with a deploy, and so in another process. */
import type { Logger } from '@odradek/ports';
import type { TableOptions } from './tables/options.ts';

const ADVICE = 'for a second audience, give it a `name`';

const textsIn = (expression: string): string[] => expression.match(/'[^']*'/g) ?? [];

export class SecondAudienceGuard {
  /** The last `room` of each audience. */
  readonly #rooms = new Map<string, string>();
  readonly #replaced = new Set<string>();

  /**
   * Resolves as `sync` does.
   *
   * @throws RangeError if a server that is starting has sent this audience to rooms of another kind
   */
  async guard<T>(
    table: string,
    { topic, name = '', room }: TableOptions,
    isStarting: boolean,
    sync: () => Promise<T>,
  ): Promise<T> {
    const audience = JSON.stringify([table, topic.name, name]);
    const before = this.#rooms.get(audience);
    const differs = before !== undefined && before !== room;
    const texts = textsIn(room);
    if (
      differs &&
      isStarting &&
      texts.length > 0 &&
      !textsIn(before).some((it) => texts.includes(it))
    )
      throw new RangeError(`${table} goes to ${before} in ${topic.name} already: ${ADVICE}`);
    this.#rooms.set(audience, room);
    try {
      const result = await sync();
      if (differs) this.#replaced.add(table);
      return result;
    } catch (error) {
      if (before === undefined) this.#rooms.delete(audience);
      else this.#rooms.set(audience, before);
      throw error;
    }
  }

  forget(table: string, { topic, name = '' }: Pick<TableOptions, 'topic' | 'name'>): void {
    this.#rooms.delete(JSON.stringify([table, topic.name, name]));
  }

  report(logger: Logger): void {
    for (const table of this.#replaced)
      logger.warn(`syncTable has replaced the rooms that this process gave a table: ${ADVICE}`, {
        table,
      });
    this.#replaced.clear();
  }
}
