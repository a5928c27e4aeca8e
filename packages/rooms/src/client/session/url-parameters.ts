/** What a storage keeps of the query in an address. A query can choose the app, but a value in it can be a secret. */
import { base64ToBytes } from '@odradek/protocol/base64';
import { utf8Decode } from '@odradek/protocol/utf8';
import { toggleRow } from '../../records/digest.ts';
import type { MadeAt, StoredApp } from '../storage/format.ts';

const NAMES_MAX = 32;
/** A login changes these, so they are no part of an address. `hasOtherToken` covers one that chooses the app. */
const TOKEN = /(token|auth|jwt|ticket)=[^&]*/gi;
/** Only a parameter that is short, and is not named like a secret, is ever stored as it is. */
const PLAIN = /^(?![^=]*(token|auth|jwt|ticket|key|secret|pass|pw|sig|session))[^=]*=.{0,15}$/i;
/** Parameters with such names are likely to choose the app. */
const CHOOSING =
  /(tenant|org|organi.ation|app|project|workspace|account|env|environment)[_-]?(id)?$/i;
/** The renewal of a JSON Web Token keeps these claims. */
const LASTING = /^(iss|aud|sub)$/;

/** The claims that name the user and the token's issuer, as `changedClaims` calls them. */
export const SUBJECT = '.sub';
export const ISSUER = '.iss';

function digestOf(text: string): number {
  let digest = 0;
  for (const unit of text) digest = toggleRow(0, digest, unit.charCodeAt(0));
  return digest;
}

export const pathOf = (address: string): string => address.split('?')[0]!;

export const storedFormOf = (address: string): string =>
  address.replace(/\?.*/, (query) => `?${digestOf(query.replace(TOKEN, ''))}`);

const partsOf = (address: string): string[] =>
  address.slice(pathOf(address).length + 1).match(/[^&]+/g) ?? [];

/** A parameter without a value may be a secret itself, and gets the empty name. */
const nameOf = (parameter: string): string =>
  parameter.slice(0, Math.max(0, parameter.indexOf('=')));

const digested = (parameter: string): string => `${nameOf(parameter)}=${digestOf(parameter)}`;

const isToken = (parameter: string): boolean => `${nameOf(parameter)}=`.search(TOKEN) >= 0;

/** Each as "name=digest". */
export const parametersOf = (address: string): string[] => partsOf(address).map(digested);

export const madeAtOf = (address: string): MadeAt => ({
  address: storedFormOf(address),
  parameters: parametersOf(address),
  plain: partsOf(address).filter((it) => PLAIN.test(it)),
});

/** The names of the parameters in which an address differs from a result of `parametersOf`, without tokens. */
export function changedNames(parameters: readonly string[], address: string): string[] {
  const present = parametersOf(address);
  return [...parameters, ...present]
    .filter((it) => !isToken(it) && parameters.includes(it) !== present.includes(it))
    .map(nameOf);
}

export const hasToken = (address: string): boolean => partsOf(address).some(isToken);

/** Whether the address has another token than the one with which the storage's app was last reached. */
export const hasOtherToken = (
  { parameters }: Pick<StoredApp, 'parameters'>,
  address: string,
): boolean => parametersOf(address).some((it) => isToken(it) && parameters?.includes(it) === false);

/** Empty unless the parameter has a JSON Web Token. */
function payloadOf(parameter: string): [name: string, value: unknown][] {
  const [, text = ''] = parameter.slice(nameOf(parameter).length).split('.');
  const base64 = text.replaceAll('-', '+').replaceAll('_', '/') + '='.repeat(-text.length & 3);
  try {
    return Object.entries(JSON.parse(utf8Decode(base64ToBytes(base64)!)));
  } catch {
    return [];
  }
}

/** What the address's tokens say of their app and their user, each as ".name=digest". Undefined if they say nothing. */
export function claimsOf(address: string): string[] | undefined {
  const claims = partsOf(address)
    .filter(isToken)
    .flatMap(payloadOf)
    .filter(([name]) => LASTING.test(name) || CHOOSING.test(name))
    .map(([name, value]) => digested(`.${name}=${JSON.stringify([value].flat().sort())}`));
  return claims.length > 0 ? claims : undefined;
}

export const hasOtherSubject = (address: string, user: string): boolean =>
  partsOf(address)
    .filter(isToken)
    .flatMap(payloadOf)
    .some(([name, value]) => name === 'sub' && value !== user);

/** The names of the claims by which the address's token is no renewal of the stored app's, without those that are known to vary. */
export function changedClaims({ claims, varying }: StoredApp, address: string): string[] {
  const present = claimsOf(address);
  if (!claims || !present) return [];
  return [...claims, ...present]
    .filter((it) => claims.includes(it) !== present.includes(it))
    .map(nameOf)
    .filter((name) => !varying?.includes(name));
}

/** Whether a page at this address may show the storage's data before a server has confirmed that it is the same app. */
export function mayBorrow(app: StoredApp, address: string): boolean {
  const chooses = (name: string): boolean => CHOOSING.test(name) && !app.varying?.includes(name);
  return !app.isQueryStrict && !changedNames(app.parameters ?? [], address).some(chooses);
}

/**
 * Whether a session of an earlier release may send a write that was made here. Until a server has named the storage's app, a
 * tab of such a release may have any other query. An address without parameters is taken for that of all tabs.
 */
export const isTrusted = (app: StoredApp, { address, parameters = [] }: MadeAt): boolean =>
  app.addresses.includes(address) && (!!app.id || parameters.every(isToken));

/** Whether a value of this parameter that no server can confirm may be taken to lead to the same app, as with a signature. */
export const isIrrelevant = (app: StoredApp, name: string): boolean =>
  !app.isQueryStrict && !CHOOSING.test(name) && !!app.varying?.includes(name);

/** Puts an earlier query together again, at the path of the present address. That lends its values for those that were not kept. */
export function restoredAddress({ parameters = [], plain = [] }: MadeAt, present: string): string {
  const own = partsOf(present);
  const parts = parameters.flatMap(
    (it) =>
      [...plain, ...own].find((part) => digested(part) === it) ??
      own.filter((part) => nameOf(part) === nameOf(it)),
  );
  const query = [...new Set([...parts, ...own.filter(isToken)])].join('&');
  return pathOf(present) + (query && `?${query}`);
}

export const union = (...lists: (readonly string[] | undefined)[]): string[] =>
  [...new Set(lists.flatMap((list) => list ?? []))].slice(-NAMES_MAX);
