/**
 * The demo shows a board with cards in columns, and stores this board in a topic that keeps the latest record of each
 * key. This file defines the topic's records. Each card has two keys: one for its text, and one for its place (column
 * and position). So if one person edits a card while another person moves it, neither change overwrites the other.
 */
import { topic } from '@odradek/client';
import type { Message } from '@odradek/client';
import { isColumn } from './columns.ts';
import type { ColumnId } from './columns.ts';
import { isPosition } from './positions.ts';

export const boardTopic = topic<string, unknown>('board', { keep: 'latest', partitions: 1 });

export interface Place {
  readonly column: ColumnId;
  /**
   * The cards of a column are sorted by this string. Between two different strings, there is always another one
   * (positions.ts).
   */
  readonly position: string;
}

/** The text of a card, or its place. */
export interface Part {
  /** The key of the record. */
  readonly id: string;
  readonly card: string;
  readonly kind: 'text' | 'place';
  readonly text?: string;
  readonly place?: Place;
}

export const TEXT_LENGTH_MAX = 280;
export const NAME_LENGTH_MAX = 24;

const ID = /^([0-9a-f-]{8,36})\/(text|place)$/;

export const textId = (card: string): string => `${card}/text`;
export const placeId = (card: string): string => `${card}/place`;

export const textPart = (card: string, text: string): Part => ({
  id: textId(card),
  card,
  kind: 'text',
  text,
});
export const placePart = (card: string, place: Place): Part => ({
  id: placeId(card),
  card,
  kind: 'place',
  place,
});

/** Returns the id of the card and the kind of the part. */
export const parseId = (id: string | null): Pick<Part, 'card' | 'kind'> | undefined => {
  const [, card, kind] = ID.exec(id ?? '') ?? [];
  return card === undefined ? undefined : { card, kind: kind as Part['kind'] };
};

/** Returns undefined for an invalid record. Other programs can write to the topic, too. */
export function toPart({ key, value }: Pick<Message<string>, 'key' | 'value'>): Part | undefined {
  const { card, kind } = parseId(key) ?? {};
  if (card === undefined) return undefined;
  if (kind === 'text')
    return typeof value === 'string' && value.length <= TEXT_LENGTH_MAX
      ? textPart(card, value)
      : undefined;
  const { column, position } = (value ?? {}) as Partial<Record<keyof Place, unknown>>;
  return isColumn(column) && isPosition(position)
    ? placePart(card, { column, position })
    : undefined;
}
