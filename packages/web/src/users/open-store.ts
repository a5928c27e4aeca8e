/** Finds out who opens a bus, and so which storage the bus uses. */
import { AuthenticationFailed, ConnectionLost } from '@odradek/client/client-errors';
import { subjectOf } from '../credentials/token-claims.ts';
import type { Credentials } from '../credentials/token-source.ts';
import { within } from '../timing.ts';
import { markedStores } from './owner-marks.ts';
import { hasDatabase } from './register-database.ts';
import type { BusRegister } from './register-database.ts';
import { chooseStore, hasUsers } from './register.ts';
import type { Decision, Register, Store } from './register.ts';

/** The options of `openBus` that tell who the user is. */
export interface UserOptions {
  /** The name of the bus. */
  readonly name: string;
  readonly register: BusRegister;
  readonly user?: string | undefined;
  readonly credentials?: Credentials | undefined;
  readonly userOfToken?: ((token: string) => string | undefined) | undefined;
}

export interface OpenedStore {
  readonly store: Store;
  /** The register's `turn` when the store was chosen. */
  readonly turn: number;
  /** The register in which the store was chosen. */
  readonly register?: Register;
  /** Whether the store was chosen for the user of a token. */
  readonly isProven: boolean;
}

/** How long a page waits for `credentials` before it acts as if it were offline. A browser often does not know. */
export const TOKEN_WAIT_MS = 3_000;
/** The wait of a page that cannot do without the answer. */
const TOKEN_WAIT_MS_MAX = 30_000;

/** The user whom a page names last must be the latest, although a choice that changes nothing is quicker. */
let lastChoice: Promise<unknown> = Promise.resolve();

export function unusedNameOf(name: string): string {
  // A page without https has no `randomUUID`.
  const bytes = crypto.getRandomValues(new Uint8Array(18));
  return `${name}~${Array.from(bytes, (it) => it.toString(16).padStart(2, '0')).join('')}`;
}

export async function openStore(options: UserOptions): Promise<OpenedStore> {
  const { name, register: kept, user: named, credentials } = options;
  const visitor = { isNamed: named !== undefined, hasCredentials: credentials !== undefined };
  const unusedName = unusedNameOf(name);
  const choose = async (user: string | undefined): Promise<OpenedStore | undefined> => {
    const [register, store] = await kept.decide((before) =>
      chooseStore(before, { ...visitor, user }, unusedName),
    );
    return store && { store, register, turn: register.turn, isProven: user !== named };
  };
  if (named !== undefined) {
    const choice = lastChoice.then(() => choose(named));
    lastChoice = choice.catch(() => {});
    return (await choice)!;
  }
  if (credentials === undefined)
    return (await choose(undefined).catch(async (error: unknown) => {
      if (await within(TOKEN_WAIT_MS, hasDatabase(), () => true)) throw error;
      if ((await markedStores(name)).some(({ storageName }) => storageName === name)) throw error;
      // A bus without users may keep its data in OPFS, and then works without IndexedDB.
      return { store: { storageName: name }, turn: 0, isProven: false };
    }))!;

  const [{ turn }, unowned] = await kept.decide((register): Decision<Store | undefined> =>
    hasUsers(register)
      ? [register, undefined]
      : chooseStore(register, { ...visitor, user: undefined }, unusedName),
  );
  // No user has data here that the token could close or open.
  if (unowned !== undefined) return { store: unowned, turn, isProven: false };
  const asked = askUser(options);
  const opened =
    (await choose(await answerWithin(TOKEN_WAIT_MS, asked).catch(() => undefined))) ??
    (await choose(await answerWithin(TOKEN_WAIT_MS_MAX, asked)));
  if (opened !== undefined) return opened;
  throw new AuthenticationFailed(
    'the token names no user, so the bus cannot tell whose data to open: pass `user` or `userOfToken`',
  );
}

/** Undefined if the token does not tell. */
export const userOf = (
  token: unknown,
  { userOfToken = subjectOf }: UserOptions,
): string | undefined => (typeof token === 'string' && userOfToken(token)) || undefined;

export const askUser = async (options: UserOptions): Promise<string | undefined> =>
  userOf(await options.credentials?.(), options);

/** Rejects if `credentials` takes longer. */
const answerWithin = <T>(limitMs: number, asked: Promise<T>): Promise<T> =>
  within(limitMs, asked, (): never => {
    throw new ConnectionLost(
      `the function \`credentials\` has returned no token for ${limitMs / 1000} s`,
    );
  });
