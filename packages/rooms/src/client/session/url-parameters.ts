/** What a storage knows about the parameters in its addresses. A value can be a secret, so only its digest is kept. */
import { toggleRow } from '../../records/digest.ts';
import type { StoredApp } from '../storage/format.ts';

type Parameters = NonNullable<StoredApp['parameters']>;

const NAMES_MAX = 32;
/** Parameters with such names are taken to choose the app. */
const CHOOSING =
  /(tenant|org|organi.ation|app|project|workspace|account|env|environment)[_-]?(id)?$/i;
/** Parameters with such names are taken not to choose it. */
const HARMLESS =
  /(token|auth|jwt|ticket|build|version|release|lang|language|locale|session|sig|signature|nonce|expires|^v)[_-]?(id)?$/i;

export function digestOf(text: string): number {
  let digest = 0;
  for (const unit of text) digest = toggleRow(0, digest, unit.charCodeAt(0));
  return digest;
}

export const pathOf = (address: string): string => address.split('?')[0]!;

/** Each as "name=digest". A parameter without a value may be a secret itself, and gets the empty name. */
export const parametersOf = (address: string): Parameters =>
  (address.slice(pathOf(address).length + 1).match(/[^&]+/g) ?? []).map(
    (it) => `${it.slice(0, Math.max(0, it.indexOf('=')))}=${digestOf(it)}`,
  );

/** The names of the parameters in which an address differs from the last one that was confirmed. */
export function changedNames({ parameters = [] }: StoredApp, address: string): string[] {
  const present = parametersOf(address);
  return [...parameters, ...present]
    .filter((it) => parameters.includes(it) !== present.includes(it))
    .map((it) => it.split('=')[0]!);
}

/** Those of the names that may choose the app, for all that the storage knows. */
export const unproven = (app: StoredApp, names: readonly string[]): string[] =>
  names.filter((it) => app.isQueryStrict || !(HARMLESS.test(it) || app.varying?.includes(it)));

export const union = (...lists: (readonly string[] | undefined)[]): string[] =>
  [...new Set(lists.flatMap((list) => list ?? []))].slice(-NAMES_MAX);

/**
 * Whether an address at a known path may use the storage before a server has confirmed it.
 *
 * @param isAlone - whether no other client has the storage open, whose session could send the new writes at once
 */
export function mayBorrow(app: StoredApp, address: string, isAlone: boolean): boolean {
  const isInDoubt = (name: string): boolean =>
    !CHOOSING.test(name) && !!app.parameters && (isAlone || !!app.doubted?.includes(name));
  return !app.isQueryStrict && unproven(app, changedNames(app, address)).every(isInDoubt);
}
