/**
 * Release 0.3.0 gave the events of a table keys that say nothing of their lines, so an edit leaves no proof of which line an
 * event came from. A line that the room lacks is doubtful while its table has such an event that no other line explains.
 */
import { KEY_SUFFIX_DIGITS, isOrderedKey, type CarriedRecord } from '@odradek/rooms/operator';
import { isOfTable } from './table-events.ts';

const SUFFIX_OF_KEYLESS = '0'.repeat(KEY_SUFFIX_DIGITS);

/** The end of the key that release 0.3.0 gave to this event. Undefined if it kept the whole key. */
export function earlierSuffixOf(event: CarriedRecord): string | undefined {
  if (!isOfTable(event)) return undefined;
  if (event.key === null) return SUFFIX_OF_KEYLESS;
  return isOrderedKey(event.key) ? event.key.slice(-KEY_SUFFIX_DIGITS) : undefined;
}

export const placeOf = ({ topic, room }: CarriedRecord): string => `${topic}|${room}`;

/** Tells from the unedited events of a table whether release 0.3.0 has filled it from another file. */
export class EarlierImports {
  /** By `TOPIC/TABLE|ROOM`: whether the file has one of the events that were imported without a key. */
  readonly #sharesEvent = new Map<string, boolean>();

  noteUnedited(event: CarriedRecord, isInFile: boolean): void {
    if (earlierSuffixOf(event) !== SUFFIX_OF_KEYLESS) return;
    const place = placeOf(event);
    this.#sharesEvent.set(place, isInFile || this.#sharesEvent.get(place) === true);
  }

  wereOfOtherFile(event: CarriedRecord): boolean {
    const isKeyless = earlierSuffixOf(event) === SUFFIX_OF_KEYLESS;
    return isKeyless && this.#sharesEvent.get(placeOf(event)) === false;
  }
}
