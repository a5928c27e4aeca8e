/** Names the figures of a server that has peers. */
import type { MetricFamily } from '@odradek/ports/metric-types';
import { counter, gauge } from '@odradek/ports/metrics';
import type { Links } from '../link/links.ts';
import type { Roles } from './share-map.ts';

interface Figures {
  readonly servers: number;
  readonly serversApart: number;
  readonly unreachable: number;
  readonly unwell: number;
  readonly maps: number;
  readonly visits: number;
  readonly roles: Roles;
  readonly holds: (share: number) => boolean;
}

export function shareMetrics(
  {
    servers,
    serversApart,
    unreachable,
    unwell,
    maps,
    visits,
    roles: { owned, followed },
    holds,
  }: Figures,
  { counts, channelCount }: Links,
): readonly MetricFamily[] {
  return [
    gauge('odradek_rooms_servers', 'Servers that share the rooms, including this one', servers),
    gauge(
      'odradek_rooms_servers_apart',
      'Servers of the app that have peers, but are in another group',
      serversApart,
    ),
    gauge(
      'odradek_rooms_servers_unreachable',
      'Servers of the group that this server cannot reach',
      unreachable,
    ),
    gauge(
      'odradek_rooms_servers_unwell',
      'Servers that get no shares, because they are cut off or cannot write their store',
      unwell,
    ),
    gauge('odradek_rooms_shares', 'Shares of the rooms that this server follows, by its role', [
      { labels: { role: 'owner' }, value: owned.length },
      { labels: { role: 'standby' }, value: followed.length - owned.length },
    ]),
    gauge(
      'odradek_rooms_shares_behind',
      'Shares with which this server is still catching up',
      followed.filter((share) => !holds(share)).length,
    ),
    counter('odradek_rooms_rebalances_total', 'Times that the shares were assigned', maps),
    counter(
      'odradek_rooms_visits_total',
      "Times that this server had to read another's share",
      visits,
    ),
    gauge('odradek_rooms_peer_channels', 'Channels to and from other servers', channelCount),
    counter('odradek_rooms_peer_bytes_total', 'Bytes between this server and the others', [
      { labels: { direction: 'sent' }, value: counts.sentBytes },
      { labels: { direction: 'received' }, value: counts.receivedBytes },
    ]),
    counter(
      'odradek_rooms_peer_failures_total',
      'Connections between servers that have failed or were refused',
      counts.failures,
    ),
  ];
}
