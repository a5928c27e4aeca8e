/** What the page of a user and the view Activity share. Rooms, topics and reasons can come from users, and are only ever text. */
import { css, html, nothing } from 'lit';
import type { CSSResult, TemplateResult } from 'lit';
import { problemOfRoom, type ActivityReport } from '@odradek/rooms/operator';
import { formatCount } from '../look/figures.ts';
import { formatSeconds } from './rooms-view.ts';

export type Section = TemplateResult | typeof nothing;
export type LinkOf = (name: string) => string;

type Refusal = Omit<ActivityReport['refusals'][number], 'user'>;
type Place = Pick<Refusal, 'room' | 'topic' | 'subject'>;

export const reportStyles: CSSResult = css`
  h1 {
    overflow-wrap: anywhere;
  }
  table {
    table-layout: fixed;
  }
  th:nth-child(-n + 2),
  th:last-child {
    width: 19%;
  }
  .incomplete {
    padding: 8px 12px;
    border-radius: 6px;
    background: var(--warn-soft);
    color: var(--warn);
  }
  @media (max-width: 900px) {
    thead {
      display: none;
    }
    tr {
      display: flex;
      flex-wrap: wrap;
      gap: 2px 14px;
      padding: 7px 8px;
    }
    tr + tr {
      border-top: 1px solid var(--line);
    }
    td {
      padding: 0;
      border: 0;
    }
    td .hint {
      display: inline;
    }
    td[data-label]::before {
      content: attr(data-label) ' ';
      color: var(--text-quiet);
    }
    .reason {
      order: 1;
      width: 100%;
    }
  }
`;

export const duration = (ms: number): string => `${formatCount(Math.round(ms / 1000))} s`;

export function section(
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

export function placeCell({ room, topic, subject }: Place, linkOf: LinkOf): TemplateResult {
  const isValid = room !== undefined && problemOfRoom(room) === undefined;
  return html`<td>
    ${isValid ? html`<a href=${linkOf(room)}>${room}</a>` : (room ?? '—')}
    ${topic === undefined ? nothing : html`<span class="hint">${topic}${subject && `, ${subject}`}</span>`}
  </td>`;
}

export const refusalCells = (refusal: Refusal, linkOf: LinkOf): TemplateResult =>
  html`<td class="time">
      ${formatSeconds(refusal.atMs)}
      ${refusal.count === 1 ? nothing : html`<span class="hint">${formatCount(refusal.count)} times</span>`}
    </td>
    ${placeCell(refusal, linkOf)}
    <td class="reason">${refusal.reason} <span class="hint">${refusal.errorName}</span></td>`;

export const silenceNotice = (servers: readonly string[]): Section =>
  servers.length === 0
    ? nothing
    : html`<p class="incomplete" role="status">
        This may be incomplete, because these servers have not answered: ${servers.join(', ')}
      </p>`;
