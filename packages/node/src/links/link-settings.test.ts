import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { admittedSettings } from './link-settings.ts';

const ENDPOINT = 'sasl.oauthbearer.token.endpoint.url';
const endpoint = (url: string, allowed: readonly string[] = []): string | undefined =>
  admittedSettings(new Map([[ENDPOINT, url]]), allowed).get(ENDPOINT);

describe('the token endpoint of a link', () => {
  it.each(['file:///t', 'fi\tle:///t', 'f\nile:///t', '\u0001file:///t', ' FILE:t'])(
    'is not the file %j, even if the broker lists it',
    (url) => {
      expect(() => endpoint(url)).toThrow('reads no files');
      expect(() => endpoint(url, [url])).toThrow('reads no files');
    },
  );

  it.each(['data:,{}', 'blob:https://id.example/1', '/token', 'https://a:b@id.example/'])(
    'is not %j',
    (url) => expect(() => endpoint(url)).toThrow('must be an address like'),
  );

  it('needs https, and is used in the form that was checked', () => {
    expect(endpoint(' ht\ttps://ID.example:443/a/../token')).toBe('https://id.example/token');
    expect(() => endpoint('http://id.example/token')).toThrow('odradek.link.allowed.token.urls');
  });

  it('is one of those that the broker lists, if it lists any', () => {
    const allowed = ['http://id.example:80/token'];
    expect(endpoint('http://id.example/token', allowed)).toBe('http://id.example/token');
    for (const url of [
      'https://other.example/',
      'http://id.example/token/../x',
      'http://id.example/token?x',
    ])
      expect(() => endpoint(url, allowed)).toThrow('does not allow');
  });
});

describe('the other settings of a link', () => {
  it('are left out unless they are known', () => {
    const settings = {
      'sasl.mechanism': 'PLAIN',
      'some.later.file': 'x',
      'ssl.keystore.location': '',
    };
    expect([...admittedSettings(new Map(Object.entries(settings)), []).keys()]).toEqual([
      'sasl.mechanism',
    ]);
  });

  it('have no key that would keep the broker busy', () => {
    const admit = (key: string) => () => admittedSettings(new Map([['ssl.keystore.key', key]]), []);
    const pemOf = (der: Buffer, header = ''): string =>
      `-----BEGIN PRIVATE KEY-----\n${header}${der.toString('base64')}\n-----END PRIVATE KEY-----\n`;
    const usual = generateKeyPairSync('ed25519').privateKey.export({
      type: 'pkcs8',
      format: 'der',
      cipher: 'aes-256-cbc',
      passphrase: 'secret',
    });
    // PKCS #12's scheme with triple DES, and 2^24 - 1 iterations.
    const slow = Buffer.from(
      '30233017060a2a864886f70d010c01033009040100020400ffffff04080000000000000000',
      'hex',
    );
    expect(admit(pemOf(usual))).not.toThrow();
    expect(admit(pemOf(slow))).toThrow('more than 100000 iterations');
    expect(admit(pemOf(slow, 'Note: x\n\n'))).toThrow('cannot be read');
    expect(admit('A'.repeat(10_000))).toThrow('at most 8192 characters');
  });
});
