/** A *ticket* is a login for one file, encrypted (JWE) so that it can stand in a URL. It grants nothing by itself. */
import type { Clock } from '@odradek/ports';
import { FileError, type FilePlace } from '@odradek/rooms/server';
import type { Call } from '../call.ts';

export const TICKET_MS: number = 30 * 60_000;
/** How often a page tries a ticket whose token may end at any time. */
const CHECK_MS = 30_000;
/** An app may have a parameter `ticket` of its own in the pages' address. */
const PREFIX = 'odt1.';
const HEADER = { alg: 'dir', enc: 'A256GCM' };

export interface Login {
  readonly user: string;
  readonly token: string | undefined;
}

interface Sealed extends Login, FilePlace {
  readonly untilMs: number;
}

export const ticketIn = ({ query }: Pick<Call, 'query'>): string | undefined =>
  query.getAll('ticket').find((text) => text.startsWith(PREFIX));

/**
 * The `exp` of a JWT that the app's own `authenticate` has accepted, or Infinity. It needs no verification, because it can only
 * shorten a ticket. If it has passed, the app evidently does not go by it.
 */
async function claimedEndOf(token: string | undefined, nowMs: number): Promise<number> {
  const { decodeJwt } = await import('jose');
  try {
    const endMs = Number(decodeJwt(token ?? '').exp) * 1000;
    return endMs > nowMs ? endMs : Infinity;
  } catch {
    return Infinity;
  }
}

export class Tickets {
  readonly #key: () => Uint8Array;
  readonly #clock: Clock;

  constructor(key: () => Uint8Array, clock: Clock) {
    this.#key = key;
    this.#clock = clock;
  }

  async issue(
    login: Login,
    { room, key }: FilePlace,
    verifiedEndMs?: number,
  ): Promise<{ readonly text: string; readonly validMs: number; readonly checkMs?: number }> {
    const { CompactEncrypt } = await import('jose');
    const nowMs = this.#clock.wallTimeMs();
    const expiresAtMs = verifiedEndMs ?? (await claimedEndOf(login.token, nowMs));
    const validMs = Math.max(0, Math.floor(Math.min(TICKET_MS, expiresAtMs - nowMs)));
    const sealed: Sealed = { ...login, room, key, untilMs: nowMs + validMs };
    const bytes = new TextEncoder().encode(JSON.stringify(sealed));
    const text = await new CompactEncrypt(bytes).setProtectedHeader(HEADER).encrypt(this.#key());
    const mayEndEarly = login.token !== undefined && verifiedEndMs === undefined;
    return { text: PREFIX + text, validMs, ...(mayEndEarly && { checkMs: CHECK_MS }) };
  }

  async open(text: string, { room, key }: FilePlace): Promise<Login> {
    const { compactDecrypt } = await import('jose');
    const sealed = await compactDecrypt(text.slice(PREFIX.length), this.#key(), {
      keyManagementAlgorithms: [HEADER.alg],
      contentEncryptionAlgorithms: [HEADER.enc],
    }).then(
      ({ plaintext }) => JSON.parse(new TextDecoder().decode(plaintext)) as Sealed,
      () => undefined,
    );
    if (sealed?.room !== room || sealed.key !== key || sealed.untilMs <= this.#clock.wallTimeMs())
      throw new FileError('Unauthenticated', 'the ticket has expired, or is not for this file');
    return sealed;
  }
}
