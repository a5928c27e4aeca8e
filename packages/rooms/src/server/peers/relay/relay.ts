/** Lets the pages of this server reach the rooms of the others, and serves the pages of the others. */
import type { Identify, Relayed } from '../../connections/api.ts';
import type { Bye } from '../../connections/page-login.ts';
import type { Pages } from '../../connections/pages.ts';
import type { ControlChannel } from '../../log/control-channel.ts';
import { Accounts } from '../../users/accounts.ts';
import { Entrance } from './entrance.ts';
import { HeldRooms } from './held-rooms.ts';
import { SERVICE } from './remote-line.ts';

const NOT_HERE: Bye = {
  errorName: 'Unavailable',
  reason: 'this server does not have the room',
  returnMs: 0,
};

export function startRelay(
  pages: Pages,
  channel: ControlChannel,
  identify: (request: string) => Identify,
): void {
  const { app, clock, warnings } = pages.services;
  const shares = pages.services.shares!;
  const accounts = new Accounts(app.limits, clock);
  pages.roomsOf = (page, writer) =>
    typeof page.origin === 'string'
      ? new Entrance(page, pages.outputs, accounts)
      : new HeldRooms(page, writer, {
          page,
          doubt: page.origin.doubt,
          onLost: () => page.end(NOT_HERE),
        });
  shares.serve(SERVICE, (connection, header) => {
    const { request, member, doubt } = (header ?? {}) as Partial<Relayed>;
    if (typeof request === 'string' && typeof member === 'string')
      return void pages.accept(connection, identify(request), { request, member, doubt });
    const { remoteAddress } = connection;
    warnings.warn('another server has not said whose page it relays', { remoteAddress });
    connection.destroy();
  });
  shares.onChange(() => {
    for (const { rooms } of pages.welcomed()) if (rooms instanceof Entrance) rooms.onNewMap();
  });
  shares.onRelease((isReleased) => {
    for (const { rooms } of pages.welcomed()) (rooms as Entrance | HeldRooms).onRelease(isReleased);
  });
  // A load balancer leaves open sockets with a server that is not ready.
  shares.onCutOff(() => pages.disconnectAll('the server cannot reach its peers'));
  // Pages verify their writes only when they connect. An owner that has started since a restore knows nothing of it.
  channel.add({
    onGap: () => pages.disconnectAll('the cluster may have lost records'),
  });
}
