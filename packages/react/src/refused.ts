import type { RefusedWrite, RoomClient, Store } from '@odradek/rooms';
import { useMemo } from 'react';
import { useStore } from './store.ts';

type Refusing = Pick<RoomClient, 'subscribe' | 'onRefused'>;

const NONE: readonly RefusedWrite[] = [];

/** The writes to rooms that the server has refused, oldest first. One stays until any tab discards or resends it. */
export function useRefused(bus: Refusing | undefined): readonly RefusedWrite[] {
  return useStore(
    useMemo(() => bus && refusedOf(bus), [bus]),
    NONE,
  );
}

/** A store for one listener at a time. */
function refusedOf(bus: Refusing): Store<readonly RefusedWrite[]> {
  let writes = NONE;
  return {
    getSnapshot: () => writes,
    subscribe(listener) {
      function update(...added: RefusedWrite[]): void {
        const kept = writes.filter((write) => write.isKept());
        if (added.length === 0 && kept.length === writes.length) return;
        writes = [...kept, ...added];
        listener();
      }
      const stops = [bus.onRefused(update), bus.subscribe(() => update())];
      return () => {
        for (const stop of stops) stop();
        writes = NONE;
      };
    },
  };
}
