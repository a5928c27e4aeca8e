/** Finds the name that someone meant when they wrote another one. */

/** Names from other libraries and from similar functions, each with the options that it is mistaken for. */
const CONFUSIONS: Readonly<Record<string, readonly string[]>> = {
  abortSignal: ['signal'],
  author: ['user'],
  authorId: ['author'],
  bootstrapServers: ['brokers', 'bootstrap'],
  dataPath: ['dataDir'],
  dir: ['dataDir'],
  directory: ['dataDir'],
  filter: ['where'],
  fromBeginning: ['from'],
  group: ['resourceName'],
  groupId: ['group'],
  hostname: ['host'],
  idempotency: ['idempotencyKey'],
  index: ['indexes'],
  indices: ['indexes'],
  limit: ['last', 'count'],
  logDir: ['dataDir'],
  name: ['resourceName'],
  numPartitions: ['partitions'],
  orderBy: ['order'],
  resource: ['resourceName'],
  retention: ['keep'],
  schema: ['value', 'args'],
  sort: ['order'],
  ssl: ['tls'],
  token: ['credentials'],
  topic: ['resourceName'],
  transactionalId: ['id'],
  user: ['author', 'username', 'principal'],
  userId: ['user', 'author'],
};

/** Options of different functions that only look alike. Programs share one object between such functions. */
const UNRELATED: readonly (readonly string[])[] = [
  ['partitioner', 'partition'],
  ['partitioner', 'partitions'],
  ['protocol', 'protocols'],
];

/** Words that mean the same in a name, with the form in which they are compared. */
const SHORT_FORMS: Readonly<Record<string, string>> = {
  application: 'app',
  certificate: 'cert',
  configuration: 'config',
  directory: 'dir',
  environment: 'env',
  folder: 'dir',
  maximum: 'max',
  minimum: 'min',
};

const UNITS = /^(ms|millis|milliseconds|secs?|seconds|bytes|size)$/;
/** A name may have one wrong letter for each five. So a shorter name, which is near to many words, may have none. */
const LETTERS_PER_MISTAKE = 5;
const SHORT_NAME_LENGTH_MIN = 3;

/** Returns the option that `name` is a near miss of, or undefined. */
export function meantOption(name: string, options: readonly string[]): string | undefined {
  const unrelated = UNRELATED.filter((pair) => pair.includes(name)).flat();
  const names = options.filter((option) => !unrelated.includes(option));
  const confusions = Object.hasOwn(CONFUSIONS, name) ? CONFUSIONS[name] : undefined;
  const meaning = meaningOf(name);
  return (
    nearest(name, names) ??
    confusions?.find((option) => names.includes(option)) ??
    names.find((option) => meaningOf(option) === meaning)
  );
}

/**
 * Returns the name among `names` that is spelt most like `name`, if the difference is small enough for a typing mistake.
 * Case and separators do not count, and two swapped letters count as one mistake.
 */
export function nearest(name: string, names: readonly string[]): string | undefined {
  const letters = lettersOf(name);
  let limit = Math.floor(letters.length / LETTERS_PER_MISTAKE);
  let best: string | undefined;
  for (const candidate of names) {
    const other = lettersOf(candidate);
    if (Math.abs(letters.length - other.length) > limit) continue;
    const distance = editDistance(letters, other);
    if (distance > limit) continue;
    best = candidate;
    limit = distance - 1;
  }
  return best ?? names.find((candidate) => isSlipInShortName(letters, lettersOf(candidate)));
}

const lettersOf = (name: string): string => name.toLowerCase().replace(/[-_. ]/g, '');

/** In a name of three or four letters only swapped letters (`form`) and a missing one (`kep`) count. `post` is no `port`. */
function isSlipInShortName(letters: string, candidate: string): boolean {
  if (letters.length < SHORT_NAME_LENGTH_MIN || editDistance(letters, candidate) !== 1)
    return false;
  return candidate.length > letters.length || sorted(letters) === sorted(candidate);
}

const sorted = (letters: string): string => letters.split('').sort().join('');

/** Returns the same text for names that differ only in their unit, in plurals, in short forms and in the order of words. */
function meaningOf(name: string): string {
  const words = name
    .replace(/([a-z\d])([A-Z])/g, '$1 $2')
    .toLowerCase()
    .split(/[-_. ]/);
  // In `maxBytes` the unit is the subject.
  const subject = words.filter((word) => !UNITS.test(word));
  const kept = subject.every((word) => /^(max|min)/.test(word)) ? words : subject;
  return kept
    .map((word) => (Object.hasOwn(SHORT_FORMS, word) ? SHORT_FORMS[word] : word.replace(/s$/, '')))
    .sort()
    .join(' ');
}

/** Counts the letters that must be added, removed, replaced or swapped with a neighbour to turn `a` into `b`. */
function editDistance(a: string, b: string): number {
  let beforePrevious: number[] = [];
  let previous = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i += 1) {
    const row = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const replaced = previous[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const swapped = isSwap ? beforePrevious[j - 2]! + 1 : Infinity;
      row.push(Math.min(previous[j]! + 1, row[j - 1]! + 1, replaced, swapped));
    }
    beforePrevious = previous;
    previous = row;
  }
  return previous[b.length]!;
}
