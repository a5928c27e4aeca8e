/** A *ticket* is a login for one file, encrypted (JWE) so that it can stand in a URL. It grants nothing by itself. */
import type { Clock } from '@odradek/ports';
import { FileError, type FilePlace } from '@odradek/rooms/server';
import type { Call } from '../call.ts';

export const TICKET_MS: number = 30 * 60_000;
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
    expiresAtMs = Infinity,
  ): Promise<{ readonly text: string; readonly validMs: number }> {
    const { CompactEncrypt } = await import('jose');
    const nowMs = this.#clock.wallTimeMs();
    const validMs = Math.max(0, Math.floor(Math.min(TICKET_MS, expiresAtMs - nowMs)));
    const sealed: Sealed = { ...login, room, key, untilMs: nowMs + validMs };
    const bytes = new TextEncoder().encode(JSON.stringify(sealed));
    const text = await new CompactEncrypt(bytes).setProtectedHeader(HEADER).encrypt(this.#key());
    return { text: PREFIX + text, validMs };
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
