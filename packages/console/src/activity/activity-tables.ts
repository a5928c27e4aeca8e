/** The tables of the view Activity. */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { ActivityReport, OpenQuery, TableRead } from '@odradek/rooms/operator';
import { formatCount } from '../look/figures.ts';
import {
  duration,
  placeCell,
  refusalCells,
  section,
  type LinkOf,
  type Section,
} from '../rooms/report-parts.ts';

export interface Links {
  readonly room: LinkOf;
  readonly user: LinkOf;
}

const userLink = (user: string, links: Links): TemplateResult =>
  html`<a href=${links.user(user)}>${user}</a>`;

const clause = (name: string, text: string | undefined): Section =>
  text === undefined
    ? nothing
    : html`<span class="clause"><span class="name">${name}</span> <code>${text}</code></span>`;

const readLines = (read: TableRead, position: number): TemplateResult =>
  html`<div class=${position === 0 ? 'read' : 'read related'}>
    <span class="result"><strong>${read.table}</strong>, ${read.result}</span>
    ${clause('index', read.index)} ${clause('where', read.where)} ${clause('filter', read.filter)}
  </div>`;

const queryRow = (query: OpenQuery, links: Links): TemplateResult =>
  html`<tr>
    <td class="reason">
      ${query.reads.map(readLines)}
      ${query.advice && html`<p class="advice">To scan fewer rows, ${query.advice.replaceAll('`', '')}.</p>`}
    </td>
    <td class="figure" data-label="scanned">
      ${formatCount(query.rowsScanned)}
      ${query.isLive ? nothing : html`<span class="hint">loading</span>`}
    </td>
    <td class="figure" data-label="returned">
      ${formatCount(query.rowsReturned)}
      ${query.isViewed ? html`<span class="hint">through a view</span>` : nothing}
    </td>
    ${placeCell(query, links.room)}
    <td>${userLink(query.user, links)}</td>
  </tr>`;

export const queryTable = (report: ActivityReport, links: Links): Section =>
  section(
    'Open queries',
    ['Query', 'Rows scanned', 'Rows returned', 'Room', 'User'],
    report.queries.map((query) => queryRow(query, links)),
    report.queryCount,
  );

export const waitingTable = (report: ActivityReport, links: Links): Section =>
  section(
    'Waiting writes',
    ['Age', 'Room', 'Reason', 'User'],
    report.waitingWrites.map(
      (write) =>
        html`<tr>
          <td class="time">${duration(write.waitedMs)}</td>
          ${placeCell(write, links.room)}
          <td class="reason">${write.reason}</td>
          <td>${userLink(write.user, links)}</td>
        </tr>`,
    ),
    report.waitingCount,
  );

export const refusalTable = (report: ActivityReport, links: Links): Section =>
  section(
    'Last refusals',
    ['Time', 'Room', 'Reason', 'User and action'],
    report.refusals.map(
      (refusal) =>
        html`<tr>
          ${refusalCells(refusal, links.room)}
          <td>${userLink(refusal.user, links)} <span class="hint">${refusal.action}</span></td>
        </tr>`,
    ),
    report.refusalCount,
  );
