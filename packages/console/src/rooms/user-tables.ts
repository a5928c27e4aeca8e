/** The tables on the page of a user. Rooms, topics and reasons can come from users, and are only ever text. */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { problemOfRoom, type JoinedRoom, type UserReport } from '@odradek/rooms/operator';
import { formatCount } from '../look/figures.ts';
import { formatSeconds } from './rooms-view.ts';

type Section = TemplateResult | typeof nothing;
type LinkOf = (room: string) => string;

const ACCESS_BADGES: Readonly<Record<JoinedRoom['access'], string>> = {
  granted: 'good',
  checking: 'warn',
  denied: 'bad',
};

export const totalOf = ({ connections }: UserReport, name: 'roomCount' | 'waitingCount'): number =>
  connections.reduce((sum, connection) => sum + connection[name], 0);

const duration = (ms: number): string => `${formatCount(Math.round(ms / 1000))} s`;

function section(
  title: string,
  headings: readonly string[],
  rows: readonly TemplateResult[],
  count: number,
): Section {
  if (count === 0) return nothing;
  return html`<section>
    <h2>${title}</h2>
    <div class="panel" tabindex="0" role="region" aria-label=${title}>
      <table>
        <thead>
          <tr>
            ${headings.map((heading) => html`<th>${heading}</th>`)}
          </tr>
        </thead>
        <tbody>
          ${rows}
        </tbody>
      </table>
    </div>
    ${count > rows.length ? html`<p class="hint">${formatCount(count - rows.length)} more are not shown.</p>` : nothing}
  </section>`;
}

function placeCell(
  { room, topic }: { readonly room?: string | undefined; readonly topic?: string | undefined },
  linkOf: LinkOf,
): TemplateResult {
  const isValid = room !== undefined && problemOfRoom(room) === undefined;
  return html`<td>
    ${isValid ? html`<a href=${linkOf(room)}>${room}</a>` : (room ?? '—')}
    ${topic === undefined ? nothing : html`<span class="hint">${topic}</span>`}
  </td>`;
}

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
          <td class="time">
            ${formatSeconds(refusal.atMs)}
            ${refusal.count === 1 ? nothing : html`<span class="hint">${formatCount(refusal.count)} times</span>`}
          </td>
          ${placeCell(refusal, linkOf)}
          <td class="reason">${refusal.reason} <span class="hint">${refusal.errorName}</span></td>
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
            <td>
              ${room.subscriptions.map(({ topic, isLive }) => (isLive ? topic : `${topic} (catching up)`)).join(', ') || '—'}
            </td>
            <td class="time mono">${id}</td>
          </tr>`,
      ),
    ),
    totalOf(report, 'roomCount'),
  );
