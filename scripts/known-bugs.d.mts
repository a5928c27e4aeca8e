/**
 * The types of known-bugs.mjs. This script adds known bugs to the sources, to test whether the simulator finds the
 * bugs.
 */

export const DEVICE_BUGS: readonly { readonly name: string; readonly seed: number }[];
export const KNOWN_BUGS: readonly { readonly name: string }[];
export const FILE_BUGS: readonly { readonly name: string; readonly seed: number }[];
export const RELEASE_BUGS: readonly { readonly name: string; readonly seed: number }[];
export const RESTORE_BUGS: readonly { readonly name: string; readonly seed: number }[];
export const ROOM_BUGS: readonly {
  readonly name: string;
  readonly seed: number;
  readonly needsStoreFaults?: true;
  readonly isShared?: true;
}[];
/** `Modules` is a tuple of the modules' types, in the order of `paths`. */
export function loadWithKnownBugs<Modules extends readonly object[]>(
  paths: readonly string[],
  names: readonly string[],
): Promise<Modules>;
