/**
 * Stores the user's display name in the demo. The name is stored per browser tab, so one person can open several tabs
 * to act as several users.
 */
import { NAME_LENGTH_MAX } from '../board/parts.ts';

const KEY = 'odradek-demo/name';
/** Names from the life and the books of Franz Kafka, in which Odradek appears. */
const NAMES = [
  'Gregor',
  'Milena',
  'Josef',
  'Frieda',
  'Karl',
  'Grete',
  'Max',
  'Felice',
  'Ottla',
  'Leni',
  'Dora',
  'Oskar',
];

const pick = (names: readonly string[]): string => names[Math.floor(Math.random() * names.length)]!;

let name: string | undefined;
/** Whether this page chose the name at random. Such a name can be replaced. */
let isRandom = false;

function keep(chosen: string): void {
  name = chosen;
  sessionStorage.setItem(KEY, chosen);
}

export const ownName = {
  get(): string {
    if (name === undefined) {
      const known = sessionStorage.getItem(KEY);
      isRandom = known === null;
      keep(known ?? pick(NAMES));
    }
    return name!;
  },
  set(wanted: string): void {
    const cleaned = wanted.trim().slice(0, NAME_LENGTH_MAX);
    if (cleaned === '') return;
    isRandom = false;
    keep(cleaned);
  },
  pickAnother(taken: readonly string[]): void {
    const free = NAMES.filter((each) => !taken.includes(each));
    if (isRandom && free.length > 0) keep(pick(free));
  },
};
