/**
 * Finds slips among this process's calls of `syncTable`. Without a `name`, a second audience looks like changed options.
 * But those come with a deploy, and so in another process.
 */
import { topicOrTable, type BridgePort } from '@odradek/rooms/bridges';
import type { TableOptions } from './tables/options.ts';

const ADVICE = 'for a second audience, give it a `name`';
const OVERWRITES =
  'a program has set other options for a table, and has started no bridge for 10 s: the rooms follow the earlier ones of this server, and may show again what was hidden';

const textsIn = (expression: string): string[] => expression.match(/'[^']*'/g) ?? [];

export class SyncCalls {
  /** The last `room` of each audience. */
  readonly #rooms = new Map<string, string>();
  readonly #replaced = new Set<string>();
  readonly #overwriting = new Set<string>();
  readonly #uncheckedTopics = new Set<string>();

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
      this.#uncheckedTopics.add(topic.name);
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

  /** The call has overwritten options that may hide something, and that no bridge has claimed in time. */
  noteOverwriting(table: string): void {
    this.#overwriting.add(table);
  }

  /** Only a bridge knows the app, and has a logger. */
  report(ports: readonly BridgePort[]): void {
    const logger = ports[0]?.logger;
    if (logger === undefined) return;
    for (const topic of this.#uncheckedTopics)
      if (!ports.some(({ app }) => topicOrTable(app, topic)))
        logger.warn('a table goes to a topic that the app lacks: add it to `topics`', { topic });
    this.#uncheckedTopics.clear();
    for (const table of this.#replaced)
      logger.warn(`syncTable has replaced the rooms that this process gave a table: ${ADVICE}`, {
        table,
      });
    this.#replaced.clear();
    for (const table of this.#overwriting) logger.warn(OVERWRITES, { table });
    this.#overwriting.clear();
  }
}
