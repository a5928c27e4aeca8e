/** Makes values by which a reader's result can be traced to its write, and the lines in which results are compared. */
import { unitOf } from './app.ts';
import type { Value, Version } from './room.ts';

/** An edit keeps the first number of its event's text. */
export const valueOf = (write: number, event = write): Value => ({
  write,
  text: `(${event}:${write})`,
  price: write,
});

export const eventOf = ({ text }: Value): number => Number.parseInt(text.slice(1));

/** An event or a row that a reader has got. Not all readers tell the author. */
export interface Seen {
  readonly key?: string | null;
  readonly author?: string | null;
  readonly value: Value;
  readonly isPending?: boolean;
}

export function lineOf({ key, author, value, isPending }: Seen, version: Version): string {
  const { write, text, price, ...unknown } = value;
  return [
    key && `${key}:`,
    `${text.slice(0, 20)} ${price! / unitOf(version)} euros from #${write}`,
    author && `by ${author}`,
    isPending && 'pending',
    ...Object.keys(unknown),
  ]
    .filter(Boolean)
    .join(' ');
}
