/**
 * The demo shows a shared board with cards in columns. This file holds the cards and the functions that change them.
 * Each change appears on the page at once, and is then stored as a record in a topic. If two people edit the text of
 * the same card, the record with the higher offset wins.
 */
import type { StateBus } from '@odradek/state';
import { topicCollection } from '@odradek/state/tanstack-db';
import { createCollection, createLiveQueryCollection, eq, or } from '@tanstack/db';
import type { Collection } from '@tanstack/db';
import type { ColumnId } from './columns.ts';
import {
  TEXT_LENGTH_MAX,
  boardTopic,
  placeId,
  placePart,
  textId,
  textPart,
  toPart,
} from './parts.ts';
import type { Part, Place } from './parts.ts';
import { positionAt } from './positions.ts';

export interface Card {
  readonly id: string;
  readonly text: string;
  readonly place: Place;
  /** Whether the brokers do not have all changes of the card yet. */
  readonly isUnsent: boolean;
}

export interface BoardOptions {
  readonly bus: StateBus | Promise<StateBus>;
  /** Returns the headers of the next record. */
  readonly headers: () => Readonly<Record<string, string>>;
}

/** The order of positions.ts. */
const BY_CHARACTER = { stringSort: 'lexical' } as const;

const EXAMPLE_HEADERS = { name: 'The demo' };

export class Board {
  readonly #parts: Collection<Part, string>;
  readonly #listeners = new Set<() => void>();
  /** The parts of example cards whose records are not made yet. */
  readonly #examples = new Set<string>();
  #cards: readonly Card[] = [];

  constructor({ bus, headers }: BoardOptions) {
    const parts = createCollection(
      topicCollection({
        bus,
        topic: boardTopic,
        getKey: ({ id }: Part) => id,
        toRow: toPart,
        toMessage: ({ id, card, text, place }) => ({
          value: text ?? place,
          headers: {
            ...(this.#examples.delete(id) ? EXAMPLE_HEADERS : headers()),
            text: text ?? this.#textOf(card),
          },
        }),
      }),
    );
    this.#parts = parts as unknown as Collection<Part, string>;
    const cards = createLiveQueryCollection((q) =>
      q
        .from({ text: parts })
        .innerJoin({ place: parts }, ({ text, place }) => eq(text.card, place.card))
        .where(({ text }) => eq(text.kind, 'text'))
        .where(({ place }) => eq(place.kind, 'place'))
        .orderBy(({ place }) => place.place?.position, BY_CHARACTER)
        // Two people who move a card into the same gap at the same time may choose the same position.
        .orderBy(({ place }) => place.card, BY_CHARACTER)
        .select(({ text, place }) => ({
          id: text.card,
          text: text.text,
          place: place.place,
          isUnsent: or(text.$hasPendingWrites, place.$hasPendingWrites),
        })),
    );
    cards.subscribeChanges(() => {
      this.#cards = cards.toArray as unknown as readonly Card[];
      this.changed();
    });
  }

  /** Returns the cards in their order. It is the same array until something changes. */
  readonly getSnapshot = (): readonly Card[] => this.#cards;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /** Renders the board again. */
  changed(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  /** Adds a card at the end of the column. An empty text adds nothing. An example is not signed by the user. */
  add(column: ColumnId, text: string, { isExample = false } = {}): void {
    const cleaned = cleanUp(text);
    if (cleaned === '') return;
    const card = crypto.randomUUID();
    if (isExample) this.#examples.add(textId(card)).add(placeId(card));
    const above = cardsIn(this.#cards, column);
    const place = { column, position: positionAmong(above, above.length) };
    this.#parts.insert([textPart(card, cleaned), placePart(card, place)]);
  }

  /** Moves a card to `index` among the column's other cards. */
  move(card: string, column: ColumnId, index: number): void {
    const all = cardsIn(this.#cards, column);
    // Another person may have deleted the card.
    if (all[index]?.id === card || !this.#parts.has(placeId(card))) return;
    const others = all.filter(({ id }) => id !== card);
    const place = { column, position: positionAmong(others, index) };
    this.#parts.update(placeId(card), (part) => void (part.place = place));
  }

  /** Replaces the text of a card. An empty text deletes the card. */
  write(card: string, text: string): void {
    const cleaned = cleanUp(text);
    if (cleaned === '') this.remove(card);
    else if (this.#parts.has(textId(card)))
      this.#parts.update(textId(card), (part) => void (part.text = cleaned));
  }

  /** Deletes both parts, so that a late move does not restore the card. */
  remove(card: string): void {
    const parts = [textId(card), placeId(card)].filter((id) => this.#parts.has(id));
    if (parts.length > 0) this.#parts.delete(parts);
  }

  #textOf(card: string): string {
    return this.#parts.get(textId(card))?.text ?? '';
  }
}

export const cardsIn = (cards: readonly Card[], column: ColumnId): readonly Card[] =>
  cards.filter(({ place }) => place.column === column);

const positionAmong = (others: readonly Card[], index: number): string =>
  positionAt(
    others.map(({ place }) => place.position),
    index,
    Math.random,
  );

const cleanUp = (text: string): string => text.trim().slice(0, TEXT_LENGTH_MAX);
