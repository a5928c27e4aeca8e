/**
 * Keeps the public keys of an identity provider (JWKS, RFC 7517) up to date. They are read again when they are needed
 * and too old, so a broker without clients reads nothing.
 */
import type { TokenChecks } from '@odradek/ports';
import { messageOf, withoutQuotedQuery } from '@odradek/ports/errors';
import type { JWK } from 'jose';
import { textWithin } from './text-within.ts';

export interface KeyHost {
  /** A monotonic clock, which measures the age of the keys. */
  readonly nowMs?: (() => number) | undefined;
  /** Reads an address with `file:`, on a host that has files. */
  readonly readFile?: (url: URL) => Promise<string>;
}

interface Ages {
  /** A removed key is valid for at most this time, if the keys can be read. */
  readonly freshMs: number;
  /** While the keys cannot be read, the known ones are used up to this age. */
  readonly usableMs: number;
  /** Strangers can send tokens with unknown keys, so there is a pause between two reads. */
  readonly pauseMs: number;
}

const OF_FILE: Ages = { freshMs: 1_000, usableMs: 1_000, pauseMs: 0 };
const OF_SERVER: Ages = { freshMs: 60_000, usableMs: 600_000, pauseMs: 5_000 };
const TIMEOUT_MS = 5_000;
const BYTES_MAX = 1024 * 1024;
const KEYS_MAX = 1_000;

/** Nothing is known about a token, because the keys cannot be read. */
export class KeysUnavailable extends Error {}

export class SigningKeys {
  readonly #url: URL;
  readonly #ages: Ages;
  readonly #nowMs: () => number;
  readonly #readFile: KeyHost['readFile'];
  readonly #onProblem: TokenChecks['onProblem'];
  #keys: readonly JWK[] = [];
  #identities: ReadonlySet<unknown> = new Set();
  /** When the last successful read began. */
  #readMs = -Infinity;
  /** When the last read ended, with or without success. */
  #triedMs = -Infinity;
  #failure: Error | undefined;
  #reading: Promise<void> | undefined;

  constructor(checks: Pick<TokenChecks, 'jwksUrl' | 'onProblem'>, host: KeyHost) {
    this.#url = new URL(checks.jwksUrl);
    this.#ages = this.#url.protocol === 'file:' ? OF_FILE : OF_SERVER;
    this.#nowMs = host.nowMs ?? (() => performance.now());
    this.#readFile = host.readFile;
    this.#onProblem = checks.onProblem;
  }

  /** The keys with this id, or all keys if the token names none. Rejects if no usable keys are known. */
  async withId(id: unknown): Promise<readonly JWK[]> {
    const { freshMs, usableMs, pauseMs } = this.#ages;
    const matching = (): readonly JWK[] =>
      this.#keys.filter(({ kid }) => id === undefined || kid === id);
    const isWanted = this.#nowMs() - this.#readMs >= freshMs || matching().length === 0;
    if (isWanted && this.#nowMs() - this.#triedMs >= pauseMs) await this.#refresh();
    if (this.#failure !== undefined && this.#nowMs() - this.#readMs >= usableMs)
      throw this.#failure;
    return matching();
  }

  /**
   * For open sessions, which cannot wait: answers from the known keys, and reads them again in the background if they
   * are old. A failed read removes no key, so sessions outlast an outage of the provider.
   */
  isRemoved(key: JWK): boolean {
    if (this.#nowMs() - this.#triedMs >= this.#ages.freshMs) void this.#refresh();
    return !this.#identities.has(identityOf(key));
  }

  /** Never rejects. */
  #refresh(): Promise<void> {
    return (this.#reading ??= this.#read().finally(() => {
      this.#triedMs = this.#nowMs();
      this.#reading = undefined;
    }));
  }

  async #read(): Promise<void> {
    const startedMs = this.#nowMs();
    try {
      this.#keys = parseKeys(await textAt(this.#url, this.#readFile));
      this.#identities = new Set(this.#keys.map(identityOf));
      this.#readMs = startedMs;
      this.#failure = undefined;
    } catch (error) {
      const isFirst = this.#failure === undefined;
      this.#failure = new KeysUnavailable(
        `the keys at sasl.oauthbearer.jwks.endpoint.url cannot be read: ${messageOf(withoutQuotedQuery(error))}`,
      );
      if (isFirst) this.#onProblem?.(this.#failure.message);
    }
  }
}

/** The public number of an RSA key or of a key on a curve. A provider may give the id of a key to its successor. */
const identityOf = ({ n, x }: JWK): unknown => n ?? x;

async function textAt(url: URL, readFile: KeyHost['readFile']): Promise<string> {
  if (url.protocol === 'file:') {
    if (readFile === undefined) throw new Error('there are no files here: use https:');
    return readFile(url);
  }
  const response = await fetch(url, {
    headers: { accept: 'application/json, application/jwk-set+json' },
    // The operator trusts this address, and no other.
    redirect: 'manual',
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  const text = await textWithin(response, BYTES_MAX);
  if (response.status !== 200) throw new Error(`the server answered ${response.status}`);
  if (text === undefined) throw new Error(`the answer has more than ${BYTES_MAX} bytes`);
  return text;
}

/** Throws an error with the reason if the text is no key set. */
export function parseKeys(text: string): readonly JWK[] {
  let keys: unknown;
  try {
    ({ keys } = JSON.parse(text) as { readonly keys?: unknown });
  } catch {
    // The message of the parser quotes the text, which may be a private key by mistake.
    throw new Error('they are not a JSON object');
  }
  if (!Array.isArray(keys) || keys.length > KEYS_MAX || !keys.every(isObject))
    throw new Error(`the field "keys" must be a list of at most ${KEYS_MAX} objects`);
  return keys as readonly JWK[];
}

const isObject = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
