/** Warns, once for each, about uses of `openBus` that work but cannot be what their author wants. */
const TOPICS_MAX = 100;

// oxlint-disable-next-line no-console -- it is for the developer
const warn = (text: string): void => console.warn(`odradek: ${text}`);

export class Mistakes {
  readonly #topicsOfRooms: () => readonly string[] | undefined;
  /** The local topics, each with whether the warning is out. */
  readonly #local = new Map<string, boolean>();

  constructor(
    { upstream }: { readonly upstream?: unknown },
    topicsOfRooms: () => readonly string[] | undefined,
  ) {
    this.#topicsOfRooms = topicsOfRooms;
    if (typeof upstream === 'string' && upstream.endsWith('/bus'))
      warn(`\`upstream: '${upstream}'\` speaks Kafka's protocol. For rooms, pass it as \`rooms\`.`);
  }

  usedLocally(topic: string | { readonly name: string }): void {
    const name = typeof topic === 'string' ? topic : topic.name;
    if (this.#local.has(name) || this.#local.size >= TOPICS_MAX) return;
    this.#local.set(name, false);
    this.check();
  }

  /** The server names its topics when it has welcomed the user. */
  check(): void {
    for (const [name, isOut] of this.#local) {
      if (isOut || !this.#topicsOfRooms()?.includes(name)) continue;
      this.#local.set(name, true);
      warn(
        `\`send\` and \`consume\` keep ${name} in this browser. For the server's, use \`bus.room(name)\`.`,
      );
    }
  }
}
