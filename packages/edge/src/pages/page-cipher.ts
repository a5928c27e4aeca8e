/** Encrypts a sleeping page with AES-GCM, each time with a new key. */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import type { SleepingPage } from './sleeping-page.ts';

export interface EncryptedPage {
  /** The bytes of the key. */
  readonly secret: readonly number[];
  readonly bytes: Uint8Array;
}

const KEY_BYTES = 32;
/** A key encrypts only one text, so the initialization vector may be constant. */
const CIPHER = { name: 'AES-GCM', iv: new Uint8Array(12) };

export async function encryptPage(page: SleepingPage): Promise<EncryptedPage> {
  const secret = [...crypto.getRandomValues(new Uint8Array(KEY_BYTES))];
  const plain = utf8Encode(textOf(page)) as Uint8Array<ArrayBuffer>;
  const encrypted = await crypto.subtle.encrypt(CIPHER, await keyOf(secret), plain);
  return { secret, bytes: new Uint8Array(encrypted) };
}

/** Rejects unless the bytes are exactly those that were encrypted with this secret. */
export async function decryptPage({ secret, bytes }: EncryptedPage): Promise<SleepingPage> {
  const key = await keyOf(secret);
  const plain = await crypto.subtle.decrypt(CIPHER, key, bytes as Uint8Array<ArrayBuffer>);
  return pageOf(utf8Decode(new Uint8Array(plain)));
}

const keyOf = (secret: readonly number[]): ReturnType<typeof crypto.subtle.importKey> =>
  crypto.subtle.importKey('raw', Uint8Array.from(secret), CIPHER.name, false, [
    'encrypt',
    'decrypt',
  ]);

/**
 * JSON has no infinite numbers, so they become `{ notFinite: 'Infinity' }`. The user is the app's own data, which could
 * look the same. So it is a text of its own.
 */
function textOf(page: SleepingPage): string {
  const saved = { ...page.saved, user: JSON.stringify(page.saved.user) };
  return JSON.stringify({ ...page, saved }, (_, value: unknown) =>
    typeof value === 'number' && !Number.isFinite(value) ? { notFinite: String(value) } : value,
  );
}

function pageOf(text: string): SleepingPage {
  const page = JSON.parse(text, (_, value: { readonly notFinite?: string } | null) =>
    value?.notFinite === undefined ? value : Number(value.notFinite),
  );
  return { ...page, saved: { ...page.saved, user: JSON.parse(page.saved.user) } };
}
