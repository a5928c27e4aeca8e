/**
 * The status line above the list of a topic's records. The line shows the number of records, the progress of a search,
 * or how many new records arrive per second.
 */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { formatCount } from '../look/figures.ts';
import { LiveTail } from './live-tail.ts';
import type { LogWindow } from './log-window.ts';
import { FOUND_MAX, RecordSearch } from './record-search.ts';

export const sourceStatusStyles = css`
  .source {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px 10px;
    min-height: 26px;
    margin-bottom: 6px;
    color: var(--text-quiet);
    font-size: var(--small);
    font-variant-numeric: tabular-nums;
  }
  .source button {
    min-height: 24px;
    padding: 0 9px;
    font-size: var(--small);
  }
  .source progress {
    width: 120px;
    accent-color: var(--accent-strong);
  }
`;

export const sourceStatus = (
  source: LogWindow | RecordSearch | LiveTail,
  refresh: () => void,
): TemplateResult => {
  if (source instanceof LiveTail) return liveStatus(source);
  if (source instanceof RecordSearch) return searchStatus(source);
  return html`<div class="source">
    ${formatCount(source.length)} ${source.length === 1 ? 'record' : 'records'}
    <button class="quiet" @click=${refresh}>Refresh</button>
  </div>`;
};

const liveStatus = (tail: LiveTail): TemplateResult =>
  html`<div class="source">
    ${
      tail.isPaused
        ? html`<button class="primary" @click=${() => tail.resume()}>Resume</button>
            <span>Paused; ${formatCount(tail.missed)} new since then</span>`
        : html`<button @click=${() => tail.pause()}>Pause</button>
            <span>${formatCount(tail.perSecond)} per second</span>`
    }
    <span>${formatCount(tail.received)} received</span>
    ${
      tail.dropped > 0
        ? html`<span>${formatCount(tail.dropped)} older ones dropped from view</span>`
        : nothing
    }
  </div>`;

const searchStatus = (search: RecordSearch): TemplateResult =>
  html`<div class="source">
    ${
      search.isOver
        ? nothing
        : html`<progress
              aria-label="Searched"
              max=${search.total}
              .value=${search.searched}
            ></progress>
            <button @click=${() => search.close()}>Stop</button>`
    }
    <span role="status"
      >${formatCount(search.length)} found in ${formatCount(search.searched)} of
      ${formatCount(search.total)} records</span
    >
    ${search.length >= FOUND_MAX ? html`<span>The search has stopped. Use a narrower filter.</span>` : nothing}
  </div>`;
