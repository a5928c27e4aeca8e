import type { RoomsSnapshot, Store } from '@odradek/rooms';
import { useEffect, useRef, useState } from 'react';
import { warnIfConfused } from './confusion.ts';
import { useSelected } from './store.ts';

/** A result of `openRooms` or `openBus`, or of `connect` for a room server. */
export type RoomsBus = Store<RoomsSnapshot | { readonly rooms: RoomsSnapshot | undefined }>;

/** Both are undefined while the bus opens. */
export interface OpenedBus<Bus> {
  readonly bus: Bus | undefined;
  readonly error: unknown;
}

/** An earlier `open` that hangs holds up the next one for so long. */
const EARLIER_MS = 5_000;
const OPENING = { bus: undefined, error: undefined };
const isSame = (one: readonly unknown[], other: readonly unknown[]): boolean =>
  one.length === other.length && one.every((value, index) => Object.is(value, other[index]));

/**
 * Opens a bus in the browser, and closes it when the component leaves or a dependency changes. It never returns the bus
 * of earlier dependencies, such as that of another user.
 */
export function useBus<Bus extends { close(): Promise<unknown> }>(
  open: () => Promise<Bus>,
  dependencies: readonly unknown[],
): OpenedBus<Bus> {
  const [state, setState] = useState<{
    opened: OpenedBus<Bus>;
    dependencies: readonly unknown[];
  }>();
  const earlier = useRef<Promise<unknown>>(undefined);
  useEffect(() => {
    let isWanted = true;
    const show = (opened: OpenedBus<Bus>): void =>
      isWanted ? setState({ opened, dependencies }) : undefined;
    // StrictMode ends its first effect at once. After the wait, that one opens nothing.
    const opening = Promise.resolve(earlier.current).then(() => (isWanted ? open() : undefined));
    opening.then(
      (bus) => show({ bus, error: undefined }),
      (error: unknown) => show({ bus: undefined, error }),
    );
    return () => {
      isWanted = false;
      setState(undefined);
      // If this bus opened after the next one, its user would count as the latest, and the next one would close.
      earlier.current = new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, EARLIER_MS);
        void opening
          .then(
            (bus) => void bus?.close(),
            () => {},
          )
          .finally(() => {
            clearTimeout(timer);
            resolve();
          });
      });
    };
  }, dependencies);
  return state !== undefined && isSame(state.dependencies, dependencies) ? state.opened : OPENING;
}

const roomsOf = (snapshot: ReturnType<RoomsBus['getSnapshot']>): RoomsSnapshot | undefined =>
  'rooms' in snapshot ? snapshot.rooms : snapshot;

/** The connection to the room server. It is 'offline' for a bus that has none. */
export function useConnection(bus: RoomsBus | undefined): RoomsSnapshot['connection'] {
  warnIfConfused('useConnection', 'bus', bus);
  return useSelected(bus, (it) => roomsOf(it)?.connection ?? 'offline', 'connecting');
}

/** How many writes to rooms wait for the server. */
export function useUnsent(bus: RoomsBus | undefined): number {
  warnIfConfused('useUnsent', 'bus', bus);
  return useSelected(bus, (it) => roomsOf(it)?.pending ?? 0, 0);
}
