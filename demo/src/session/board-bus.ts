/**
 * The demo shows a board of cards, which is stored in a topic. This file connects the board to that topic, either on
 * brokers that run in this browser (`boardInTabs`) or on a server (`boardOnServer`).
 */
import type { Bus } from '@odradek/client';
import type { StateBus } from '@odradek/state';
import type { TabBus } from '@odradek/web/bus';
import { TabOutbox } from '../bus/tab-outbox.ts';
import { LOCAL_BOARD } from './board-place.ts';

export interface BoardBus extends StateBus {
  /**
   * The number of changes that are not stored by the brokers yet. For a board on a server, that means the server's
   * brokers.
   */
  readonly pending: () => number;
}

/** @param page - the id of this page */
export function boardInTabs(bus: TabBus, page: string, created: () => void): BoardBus {
  // Earlier versions of the page have left their changes in the group 'tabs'.
  const outbox = new TabOutbox(bus, page, bus.name === LOCAL_BOARD ? 'tabs' : bus.name);
  return {
    ...reading(bus, created),
    name: bus.name,
    outbox,
    publish: outbox.publish,
    pending: () => outbox.pending,
  };
}

/**
 * The page reads the topic directly from the server, because a cluster in a browser cannot mirror a server's topics.
 * The brokers in this browser only keep the user's changes until the server has stored them.
 */
export function boardOnServer(bus: TabBus, server: Bus, created: () => void): BoardBus {
  return {
    ...reading(server, created),
    name: bus.name,
    outbox: bus.outbox,
    publish: (to, message) => bus.publish(to, message),
    pending: () => bus.outbox!.getSnapshot().pending,
  };
}

/** Calls `created` if this page has created the topic. */
function reading(bus: Bus, created: () => void): StateBus {
  const { cluster, admin } = bus;
  return {
    cluster,
    newConsumer: (options) => bus.newConsumer(options),
    send: (to, message) => bus.send(to, message),
    admin: {
      describeConfig: (...of) => admin.describeConfig(...of),
      async ensureTopic(topic) {
        const isNew = await admin.ensureTopic(topic);
        if (isNew) created();
        return isNew;
      },
    },
    isMirrored: () => true,
  };
}
