import { checkNames } from '@odradek/ports/options';

/** What one user, or one connection, may use on each server. */
export interface Rates {
  /** Rooms that are joined at the same time. */
  readonly rooms: number;
  /** Each 16 KiB count as a record. Ten times as many may come at once. Further writes wait, and the page is told so. */
  readonly recordsPerSecond: number;
  /** Twice as many may come at once. Further signals are dropped, and the page is told so. */
  readonly signalsPerSecond: number;
  /** All other messages, such as joins. Ten times as many may come at once. Then the server reads more slowly. */
  readonly requestsPerSecond: number;
  /** The rows that queries read, also hidden ones. Ten times as many may come at once. Then long scans go more slowly. */
  readonly scannedRowsPerSecond: number;
}

export interface Limits {
  readonly user: Rates & {
    readonly connections: number;
    /** The memory for the user's rooms, subscriptions, queries and presence. Waiting writes and reads each get a quarter more. */
    readonly memoryBytes: number;
    /** The bytes of the events and rows whose author the user is, and of the user's files. No limit by default. */
    readonly storedBytes: number;
    /** The bytes of the files that the user has attached. A file counts until `unusedFileMs` after its last reference. */
    readonly storedFileBytes: number;
  };
  readonly connection: Rates;
  /** The bytes of a record's key, value and headers. */
  readonly recordBytes: number;
  /** The bytes of the JSON of a signal or a presence. */
  readonly signalBytes: number;
  /** The bytes of a room's events, rows and files, in all topics. No limit by default. */
  readonly roomStoredBytes: number;
  /** The bytes of one file that a user attaches. */
  readonly fileBytes: number;
  /** How long a file stays after the last record has stopped referring to it. */
  readonly unusedFileMs: number;
  /** How deeply JSON may be nested. */
  readonly jsonDepth: number;
  /** How many calls of one rule, or of `authenticate`, may run at once. One user gets at most a quarter of them. */
  readonly ruleCalls: number;
  /** After this time the page is told that a rule is late. After twelve times as long the rule is asked again. */
  readonly ruleTimeoutMs: number;
  /** After this time `authenticate` and the read rules are asked again, in case the app has missed a `recheck`. */
  readonly recheckIntervalMs: number;
  /** How long a long poll of a stream waits for a record. */
  readonly longPollMs: number;
}

export type LimitOptions = { readonly [Name in keyof Limits]?: Partial<Limits[Name]> };

const DEFAULTS: Limits = {
  user: {
    connections: 50,
    memoryBytes: 40 * 1024 * 1024,
    storedBytes: Infinity,
    storedFileBytes: 10 * 1024 * 1024 * 1024,
    rooms: 5000,
    recordsPerSecond: 200,
    signalsPerSecond: 120,
    requestsPerSecond: 1000,
    scannedRowsPerSecond: 50_000,
  },
  connection: {
    rooms: 1000,
    recordsPerSecond: 100,
    signalsPerSecond: 60,
    requestsPerSecond: 300,
    scannedRowsPerSecond: 25_000,
  },
  recordBytes: 256 * 1024,
  signalBytes: 4096,
  roomStoredBytes: Infinity,
  fileBytes: 100 * 1024 * 1024,
  unusedFileMs: 30 * 86_400_000,
  jsonDepth: 64,
  ruleCalls: 64,
  ruleTimeoutMs: 5000,
  recheckIntervalMs: 300_000,
  longPollMs: 20_000,
};

export const MAXIMA: Readonly<Record<string, number>> = {
  recordBytes: 8 * 1024 * 1024,
  signalBytes: 16 * 1024,
  jsonDepth: 1000,
  ruleTimeoutMs: 600_000,
  recheckIntervalMs: 86_400_000,
  longPollMs: 60_000,
};

/** Throws RangeError for an unknown name or an invalid value. */
export const limitsOf = (options: LimitOptions = {}): Limits =>
  completed(DEFAULTS, options, 'limits') as Limits;

function completed(defaults: object, options: unknown, path: string): object {
  if (typeof options !== 'object' || options === null)
    throw new RangeError(`${path} must be an object`);
  checkNames(path, options, Object.keys(defaults));
  const result: Record<string, unknown> = { ...defaults };
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue;
    const usual = result[name];
    const maximum = MAXIMA[name] ?? Infinity;
    if (typeof usual === 'object') result[name] = completed(usual!, value, `${path}.${name}`);
    else if (typeof value === 'number' && value >= 1 && value <= maximum) result[name] = value;
    else throw new RangeError(`${path}.${name} is ${String(value)}: use 1 to ${maximum}`);
  }
  return result;
}
