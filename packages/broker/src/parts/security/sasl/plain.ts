/**
 * The SASL mechanism PLAIN (RFC 4616): the client sends its user name and password in one message, and the broker
 * checks them. This check takes the same time for an unknown user, a wrong password and the correct password. So an
 * attacker learns nothing from the response time.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { NO_TOKEN, failed, type SaslExchange, type SaslStep } from '../../../security/exchange.ts';

export const plainExchange = (users: ReadonlyMap<string, string>): SaslExchange => ({
  next: (token) => checkPlain(token, users),
});

/** The name and the password in a token, or why the token is invalid. */
export function plainLoginIn(
  token: Uint8Array,
): { readonly user: string; readonly password: string } | string {
  const parts = utf8Decode(token).split('\0');
  const [authorizationId, user, password] = parts;
  if (parts.length !== 3 || !user || !password) return 'the PLAIN token is malformed';
  return authorizationId !== '' && authorizationId !== user
    ? 'the client asked to act as another user'
    : { user, password };
}

export function checkPlain(token: Uint8Array, users: ReadonlyMap<string, string>): SaslStep {
  const login = plainLoginIn(token);
  if (typeof login === 'string') return failed(login);
  const { user, password } = login;
  const known = users.get(user);
  // An unknown user takes as long as a wrong password.
  const isEqual = equalsInConstantTime(utf8Encode(password), utf8Encode(known ?? `${password}x`));
  return isEqual && known !== undefined
    ? { kind: 'authenticated', token: NO_TOKEN, user }
    : failed('the user name or the password is wrong');
}

/** Compares in a time that depends on the length of `given` alone. */
export function equalsInConstantTime(given: Uint8Array, expected: Uint8Array): boolean {
  let difference = given.length ^ expected.length;
  for (let index = 0; index < given.length; index += 1)
    difference |= given[index]! ^ (expected[index % Math.max(1, expected.length)] ?? 0);
  return difference === 0;
}
