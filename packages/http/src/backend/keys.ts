/** Lets in only a program that has one of the app's `backendKeys`. */
import { HttpError, type Call } from '../call.ts';

const BEARER = /^bearer +(\S+)$/i;

/** Its time depends only on the length of `given`. */
function isSame(given: string, key: string): boolean {
  let difference = given.length ^ key.length;
  for (let at = 0; at < given.length; at++)
    difference |= given.charCodeAt(at) ^ key.charCodeAt(at % key.length);
  return difference === 0;
}

/** @throws HttpError 401, 403, or 404 if the app has no keys */
export function checkKey(call: Call, keys: readonly string[]): void {
  if (keys.length === 0) throw new HttpError(404, 'the app has no `backendKeys`');
  if (call.header('origin') !== undefined)
    throw new HttpError(403, 'a backend key must never be in a page');
  const given = BEARER.exec(call.header('authorization') ?? '')?.[1] ?? '';
  if (keys.filter((key) => isSame(given, key)).length === 0)
    throw new HttpError(401, "this needs one of the app's `backendKeys`", {
      'www-authenticate': 'Bearer',
    });
}
