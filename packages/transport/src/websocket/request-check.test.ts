import { describe, expect, it } from 'vitest';
import { createHostCheck, createOriginCheck, isLoopback } from './request-check.ts';

describe('an allowed origin with any port', () => {
  const check = createOriginCheck(['http://localhost:*']);

  it.each(['http://localhost', 'http://localhost:5173'])('allows %s', (origin) => {
    expect(check(origin, '127.0.0.1:9094')).toEqual({ allowed: true });
  });

  it.each(['https://localhost:5173', 'http://localhost.evil.com', 'http://evil.com:5173'])(
    'rejects %s',
    (origin) => {
      expect(check(origin, '127.0.0.1:9094').allowed).toBe(false);
    },
  );
});

it.each([{ mustBeListed: true }, { isListed: true }])(
  'a page of the same origin is rejected if every page must be listed (%o)',
  (options) => {
    const check = createOriginCheck(['https://app.example.com'], options);
    expect(check('http://localhost:9094', 'localhost:9094').allowed).toBe(false);
    expect(check('https://app.example.com', 'localhost:9094').allowed).toBe(true);
    expect(check(undefined, 'localhost:9094').allowed).toBe(true);
  },
);

describe('the check of the Origin', () => {
  const check = createOriginCheck([
    'https://app.example.com',
    'http://localhost:5173',
    'chrome-extension://abcdef',
  ]);

  it.each([
    ['a program other than a browser', undefined, 'localhost:9094'],
    ['a listed page', 'https://app.example.com', 'localhost:9094'],
    [
      'a listed page in another case and with the default port',
      'https://App.Example.com:443',
      'localhost:9094',
    ],
    ['a listed page with a port', 'http://localhost:5173', 'localhost:9094'],
    ['a listed extension', 'chrome-extension://abcdef', 'localhost:9094'],
    ['a page of the server', 'http://localhost:9094', 'localhost:9094'],
    ['a page of the server over IPv6', 'http://[::1]:9094', '[::1]:9094'],
    [
      'a page of the server behind a proxy with TLS',
      'https://broker.example.com',
      'broker.example.com',
    ],
  ])('allows %s', (_, origin, host) => {
    expect(check(origin, host)).toEqual({ allowed: true });
  });

  it.each([
    ['a page that is not listed', 'https://evil.example.com', 'localhost:9094'],
    ['a sandboxed or local page', 'null', 'localhost:9094'],
    ['the right host on another port', 'http://localhost:8000', 'localhost:9094'],
    ['the right host with another scheme', 'http://app.example.com', 'localhost:9094'],
    ['a longer name', 'https://app.example.com.evil.com', 'localhost:9094'],
    ['a listed name as user name', 'https://app.example.com@evil.com', 'localhost:9094'],
    ['two origins in one header', 'https://app.example.com, https://evil.com', 'localhost:9094'],
    ['a URL with a path', 'https://app.example.com/evil', 'localhost:9094'],
    ['a control character', '\u0000', 'localhost:9094'],
    ['an empty header', '', 'localhost:9094'],
    ['the server’s host with another scheme', 'ftp://localhost:9094', 'localhost:9094'],
    ['a page of the server without a Host header', 'http://localhost:9094', undefined],
  ])('rejects %s', (_, origin, host) => {
    expect(check(origin, host)).toMatchObject({ allowed: false });
  });

  it('names the rejected origin in one short line', () => {
    expect(check('https://evil.example.com', 'localhost:9094')).toEqual({
      allowed: false,
      reason: 'the Origin "https://evil.example.com" is not one of the allowed origins',
    });
    const verdict = check(`https://${'x'.repeat(500)}\n`, 'localhost:9094');
    expect(verdict.allowed ? '' : verdict.reason).toMatch(/^.{1,160}$/);
  });

  it('allows every page with *', () => {
    const open = createOriginCheck(['*']);
    for (const origin of ['null', 'https://evil.example.com', undefined])
      expect(open(origin, 'localhost')).toEqual({ allowed: true });
  });

  it.each(['app.example.com', 'https://app.example.com/path', 'null', ''])(
    'rejects %j in the list of allowed origins',
    (entry) => {
      expect(() => createOriginCheck([entry])).toThrow(/is not an origin/);
    },
  );
});

describe('the check of the Host', () => {
  const check = createHostCheck('127.0.0.1', ['Broker.test']);

  it.each([
    'localhost:9094',
    'LOCALHOST',
    '127.0.0.1:9094',
    '[::1]:9094',
    'app.localhost:1',
    'broker.test:9094',
    '10.0.0.5:9094',
  ])('allows %s', (host) => {
    expect(check(host)).toEqual({ allowed: true });
  });

  it.each([
    'evil.example.com:9094',
    'localhost.evil.com',
    '127.0.0.1.evil.com',
    '',
    undefined,
    'a b',
    'localhost/x',
    'user@localhost',
  ])('rejects %s', (host) => {
    expect(check(host)).toMatchObject({ allowed: false });
  });

  it('rejects a foreign name also if the listener is bound to another address', () => {
    for (const bound of ['0.0.0.0', '::', '10.0.0.5', 'broker.example.com'])
      expect(createHostCheck(bound)('whatever.example.com')).toMatchObject({ allowed: false });
    expect(createHostCheck('broker.example.com')('broker.example.com:1')).toEqual({
      allowed: true,
    });
  });

  it('allows the names below a listed suffix, and all names with *', () => {
    const below = createHostCheck('::', ['.svc.test']);
    expect(below('a.b.svc.test:1')).toEqual({ allowed: true });
    expect(below('evilsvc.test')).toMatchObject({ allowed: false });
    expect(createHostCheck('::', ['*'])('evil.example.com')).toEqual({ allowed: true });
  });

  it.each(['127.0.0.1', '127.9.9.9', '::1', '[::1]', 'localhost'])(
    'recognizes %s as loopback',
    (host) => {
      expect(isLoopback(host)).toBe(true);
    },
  );

  it.each(['0.0.0.0', '::', '10.0.0.1', 'example.com', '127.0.0.1.example.com'])(
    'recognizes that %s is not loopback',
    (host) => {
      expect(isLoopback(host)).toBe(false);
    },
  );
});
