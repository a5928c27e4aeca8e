/** Tells the pages that have files of a room about an erasure there, on all servers (docs/internals/files.md). */
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { OutcomeUnknown } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { ROOM_TAGS_MAX, ROOM_TAG_DIGITS } from '../../wire/messages.ts';
import type { ControlChannel } from '../log/control-channel.ts';
import type { Services } from '../services.ts';
import type { CopyHolder, ErasureNotices } from './api.ts';

/** The pages that are told together begin their reviews at this interval, within `SPREAD_MS_MAX`. */
const SPREAD_MS_PER_PAGE = 20;
const SPREAD_MS_MAX = 60_000;
/** A page names a tag a moment after it has got a status. An erasure may lie in between. */
const RECENT_MS = 30_000;
const RECENT_MAX = 10_000;
const TIMEOUT_MS = 60_000;

export class RoomErasureNotices implements ErasureNotices {
  readonly #services: Services;
  readonly #channel: ControlChannel | undefined;
  readonly #tagsByPage = new Map<CopyHolder, Set<string>>();
  /** By tag, when it was last announced. The oldest come first. */
  readonly #recent = new Map<string, number>();
  readonly #unsent = new Set<string>();

  /** The only server of an app has no `channel`. */
  constructor(services: Services, channel: ControlChannel | undefined) {
    this.#services = services;
    this.#channel = channel;
    channel?.add<{ erasedIn?: readonly string[] }>({
      collect: (charactersMax) => {
        if (this.#unsent.size === 0) return {};
        const count = Math.ceil(charactersMax / (ROOM_TAG_DIGITS + '"",'.length));
        const erasedIn = [...this.#unsent].slice(0, Math.max(1, count));
        for (const tag of erasedIn) this.#unsent.delete(tag);
        if (this.#unsent.size > 0) channel.send();
        return { erasedIn };
      },
      takeBack: ({ erasedIn = [] }) => erasedIn.forEach((tag) => this.#unsent.add(tag)),
      receive: ({ erasedIn }) => erasedIn && this.#receive(erasedIn),
      onGap: () => this.#notify((held) => [...held]),
    });
  }

  tagOf(room: string, id?: string): string {
    const digest = hmac(
      sha256,
      utf8Encode(this.#services.logs.secret),
      utf8Encode(id === undefined ? `room tag ${room}` : `file tag ${id} ${room}`),
    );
    return bytesToHex(digest).slice(0, ROOM_TAG_DIGITS);
  }

  subscribe(page: CopyHolder, tags: readonly string[]): void {
    const all = new Set(this.#tagsByPage.get(page));
    // A page counts a tag that it names again as its newest.
    for (const tag of tags) {
      all.delete(tag);
      all.add(tag);
    }
    this.#tagsByPage.set(page, new Set([...all].slice(-ROOM_TAGS_MAX)));
    const sinceMs = this.#services.clock.monotonicMs() - RECENT_MS;
    const missed = tags.filter((tag) => (this.#recent.get(tag) ?? -Infinity) > sinceMs);
    if (missed.length > 0) page.output.send({ type: 'erased', tags: missed, delayMs: 0 });
  }

  tagsOf(page: CopyHolder): string[] | undefined {
    const tags = this.#tagsByPage.get(page);
    return tags && [...tags];
  }

  unsubscribe(page: CopyHolder): void {
    this.#tagsByPage.delete(page);
  }

  async announce(files: readonly { readonly room: string; readonly id: string }[]): Promise<void> {
    const channel = this.#channel;
    const tags = files.map(({ room, id }) => this.tagOf(room, id));
    // The rooms come last, so that the files of a large erasure do not push them out of `#recent`.
    for (const room of new Set(files.map((it) => it.room))) tags.push(this.tagOf(room));
    if (channel === undefined) return this.#receive(tags);
    for (const tag of tags) this.#unsent.add(tag);
    const isUnsent = (tag: string): boolean => this.#unsent.has(tag);
    while (tags.some(isUnsent)) {
      const number = channel.send();
      if (await channel.changes.until(() => channel.confirmed.number >= number, TIMEOUT_MS))
        continue;
      throw new OutcomeUnknown('the other servers cannot be told of the erasure now');
    }
  }

  #receive(tags: readonly string[]): void {
    const nowMs = this.#services.clock.monotonicMs();
    for (const tag of tags) {
      this.#recent.delete(tag);
      this.#recent.set(tag, nowMs);
    }
    for (const [tag, atMs] of this.#recent) {
      if (this.#recent.size <= RECENT_MAX && atMs > nowMs - RECENT_MS) break;
      this.#recent.delete(tag);
    }
    const erased = new Set(tags);
    this.#notify((held) => [...held].filter((tag) => erased.has(tag)));
  }

  /** The pages do the waiting, so that a host that sleeps needs no timer. */
  #notify(pick: (held: ReadonlySet<string>) => string[]): void {
    let delayMs = 0;
    for (const [page, held] of this.#tagsByPage) {
      const tags = pick(held);
      if (tags.length === 0) continue;
      page.output.send({ type: 'erased', tags, delayMs });
      delayMs = (delayMs + SPREAD_MS_PER_PAGE) % SPREAD_MS_MAX;
    }
  }
}
