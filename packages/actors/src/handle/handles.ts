/** Returns the same handle for the same actor, so that `get` fits into a render. */
import { loadClusterAccess } from '#cluster-access';
import type { FrontRoom } from '@odradek/rooms/client';
import type { AnyStateMachine } from 'xstate';
import type { Durable } from '../kind.ts';
import { checkId, roomOf } from '../records/address.ts';
import type { DurableActor, HandleBus } from './api.ts';
import { hasRooms } from './bus-kind.ts';
import type { ClusterAccess } from './cluster-access.ts';
import { ClusterLink, type WithAccess } from './cluster-link.ts';
import { Handle } from './handle.ts';
import type { Link } from './link.ts';
import { RoomLink } from './room-link.ts';

interface Handles {
  readonly linkTo: (id: string) => Link;
  readonly byId: Map<string, WeakRef<Handle>>;
  /** Forgets the ids whose handles nobody has any more. */
  readonly collected: FinalizationRegistry<string>;
}

const byBus = /*@__PURE__*/ new WeakMap<HandleBus, WeakMap<Durable, Handles>>();

export function handleOf<Machine extends AnyStateMachine>(
  kind: Durable<Machine>,
  bus: HandleBus,
  id: string,
): DurableActor<Machine> {
  const { linkTo, byId, collected } = handlesOf(kind as Durable, bus);
  let handle = byId.get(id)?.deref();
  if (handle === undefined) {
    checkId(kind.name, id);
    handle = new Handle(kind as Durable, id, linkTo(id));
    byId.set(id, new WeakRef(handle));
    collected.register(handle, id);
  }
  return handle as unknown as DurableActor<Machine>;
}

function handlesOf(kind: Durable, bus: HandleBus): Handles {
  const byKind = byBus.get(bus) ?? new WeakMap<Durable, Handles>();
  const known = byKind.get(kind);
  if (known !== undefined) return known;
  const byId = new Map<string, WeakRef<Handle>>();
  const collected = new FinalizationRegistry((id: string) => {
    if (byId.get(id)?.deref() === undefined) byId.delete(id);
  });
  const handles = { linkTo: linksOf(kind, bus), byId, collected };
  byBus.set(bus, byKind.set(kind, handles));
  return handles;
}

function linksOf(kind: Durable, bus: HandleBus): (id: string) => Link {
  if (hasRooms(bus))
    return (id) => new RoomLink(kind, bus.room(roomOf({ kind: kind.name, id })) as FrontRoom);
  let access: ClusterAccess | Promise<ClusterAccess> | undefined;
  const withAccess: WithAccess = (work) => {
    if (access === undefined) {
      access = loadClusterAccess().then((Access) => new Access(bus, kind));
      // The calls that have waited come right after this, so no later one overtakes them.
      access.then(
        (it) => (access = it),
        () => (access = undefined),
      );
    }
    return access instanceof Promise ? access.then(work) : work(access);
  };
  return (id) => new ClusterLink(bus, kind, id, withAccess);
}
