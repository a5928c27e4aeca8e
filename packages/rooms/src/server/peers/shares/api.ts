/** Which server has which rooms. That is only about cost: whoever follows a partition serves it correctly. */
import type { Connection } from '@odradek/ports';
import type { Peer, Service } from '../link/api.ts';

export type { Peer, Service } from '../link/api.ts';
export { NotOwner } from '../../log/not-owner.ts';

export interface PeerOptions {
  /** Where the other servers reach this one. They pass it to their `dial`. */
  readonly address: string;
  /** The same on all servers, with at least 32 characters. Whoever has it can read and write all rooms. */
  readonly secret: string;
  /** Names the code of the app, such as by its commit. Servers share rooms only if this and their apps' definitions are equal. */
  readonly build: string;
  /** The variables of the environment on which the app's rules may depend. They must be equal, too. No value leaves the server. */
  readonly variables?: Readonly<Record<string, string>> | undefined;
  readonly dial: (address: string) => Promise<Connection>;
  /** How many servers follow a share besides its owner. Default: 1. */
  readonly standbys?: number | undefined;
  /** What the channels of one link may hold together. It must exceed the largest message. Default: 256 MiB. */
  readonly linkBytesMax?: number | undefined;
  /** Runs `work` at the end of this turn of the event loop. By default a link writes after the present code. */
  readonly afterTurn?: ((work: () => void) => void) | undefined;
}

export type Owner = Peer | 'self';

/** When the server is `ready`, there is a map. */
export interface Shares {
  /** Where the other servers reach this one. */
  readonly address: string;
  /** Says what is wrong while the server finds that its disk hangs. */
  readonly diskHang: string | undefined;
  /** Undefined until the first map. An owner may still be catching up: see `whenHeld`. */
  ownerOf(room: string): Owner | undefined;
  /** Exactly one of the servers that follow the partition. */
  ownerOfPartition(partition: number): Owner | undefined;
  /** The other servers of the map, without those that are cut off from it and own nothing. */
  peers(): readonly Peer[];
  /** Called after each new map, and when this server has caught up with a share or has left one. */
  onChange(listener: () => void): void;
  /** Whether this server follows the room's partitions and has caught up, as former owner, standby or visitor, or owns them and has opened them. */
  holds(room: string): boolean;
  /** Waits while the server catches up, or briefly for a newer map. Otherwise rejects with `NotOwner`. */
  whenHeld(room: string): Promise<void>;
  /** As `whenHeld`. Afterwards `logs.at` has the partition. */
  whenPartitionHeld(partition: number): Promise<void>;
  /** Called just before partitions are left. For their rooms `holds` is false already, and `logs.of` still works. */
  onRelease(listener: (isReleased: (room: string) => boolean) => void): void;
  /** Called now and then while the group counts this server as unwell, and it cannot reach an owner. */
  onCutOff(listener: () => void): void;
  /** Holds the room during `work`. For a foreign room that reads whole partitions, so it is the last resort. */
  visit<T>(room: string, work: () => Promise<T>): Promise<T>;
  /** Takes the channels that peers open for `name`. They may come before the server is `ready`. */
  serve(name: string, service: Service): void;
}
