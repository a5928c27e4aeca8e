/** The tables on the page of a user. Rooms, topics and reasons can come from users, and are only ever text. */
import { html } from 'lit';
import { followedTopicsOf, type JoinedRoom, type UserReport } from '@odradek/rooms/operator';
import { formatCount } from '../look/figures.ts';
import {
  duration,
  placeCell,
  refusalCells,
  section,
  type LinkOf,
  type Section,
} from './report-parts.ts';
import { formatSeconds } from './rooms-view.ts';

const ACCESS_BADGES: Readonly<Record<JoinedRoom['access'], string>> = {
  granted: 'good',
  checking: 'warn',
  denied: 'bad',
};

export const totalOf = ({ connections }: UserReport, name: 'roomCount' | 'waitingCount'): number =>
  connections.reduce((sum, connection) => sum + connection[name], 0);

export const waitingTable = (report: UserReport, linkOf: LinkOf): Section =>
  section(
    'Waiting writes',
    ['Age', 'Room', 'Reason', 'Connection'],
    report.connections.flatMap(({ id, waitingWrites }) =>
      waitingWrites.map(
        (write) =>
          html`<tr>
            <td class="time">${duration(write.waitedMs)}</td>
            ${placeCell(write, linkOf)}
            <td class="reason">${write.reason}</td>
            <td class="time mono">${id}</td>
          </tr>`,
      ),
    ),
    totalOf(report, 'waitingCount'),
  );

export const refusalTable = ({ refusals }: UserReport, linkOf: LinkOf): Section =>
  section(
    'Last refusals',
    ['Time', 'Room', 'Reason', 'Action'],
    refusals.map(
      (refusal) =>
        html`<tr>
          ${refusalCells(refusal, linkOf)}
          <td class="time">${refusal.action}</td>
        </tr>`,
    ),
    refusals.length,
  );

export const connectionTable = ({ connections, connectionCount }: UserReport): Section =>
  section(
    'Connections',
    ['Connection', 'Since', 'Silent for', 'Written', 'Reading'],
    connections.map(
      (it) =>
        html`<tr>
          <td class="time">
            <span class="mono">${it.id}</span> <span class="hint">${it.remoteAddress}</span>
          </td>
          <td class="time" data-label="since">${formatSeconds(it.connectedMs)}</td>
          <td class="time" data-label="silent for">${duration(it.silentMs)}</td>
          <td class="time" data-label="written">${formatCount(it.writtenCount)}</td>
          <td>
            ${it.isSlow ? html`<span class="badge warn">falls behind</span>` : html`<span class="badge good">keeps up</span>`}
          </td>
        </tr>`,
    ),
    connectionCount,
  );

export const roomTable = (report: UserReport, linkOf: LinkOf): Section =>
  section(
    'Rooms',
    ['Room', 'Access', 'Follows', 'Connection'],
    report.connections.flatMap(({ id, rooms }) =>
      rooms.map(
        (room) =>
          html`<tr>
            ${placeCell(room, linkOf)}
            <td><span class="badge ${ACCESS_BADGES[room.access]}">${room.access}</span></td>
            <td>${followedTopicsOf(room) || '—'}</td>
            <td class="time mono">${id}</td>
          </tr>`,
      ),
    ),
    totalOf(report, 'roomCount'),
  );
