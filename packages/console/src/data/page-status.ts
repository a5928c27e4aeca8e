/** The line below the grid. It tells how the rows were found and whether they are current, and turns the pages. */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { formatCount } from '../look/figures.ts';
import type { LivePage } from './live-page.ts';
import type { QueryPlan } from './query-plan.ts';

function summary({ page, isPartial }: LivePage, plan: QueryPlan, noun: string): string {
  if (page === undefined) return '';
  const counted = (count: number): string =>
    `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
  const { index } = plan.selection;
  return [
    `${counted(page.records.length)}${index === undefined ? '' : ` from the index ${index}`}.`,
    (plan.scans || isPartial) &&
      `Scanned about ${counted(page.scanned)}${isPartial ? ' so far' : ''}.`,
    page.notice,
  ]
    .filter(Boolean)
    .join(' ');
}

/** One button serves all states, so that it keeps the focus. */
function action(live: LivePage): TemplateResult | typeof nothing {
  const button = (name: string, act: () => unknown): TemplateResult =>
    html`<button @click=${act}>${name}</button>`;
  if (!live.isPartial) return nothing;
  return live.state.is === 'reading'
    ? button('Stop', () => live.stop())
    : button('Scan further', () => live.scanFurther());
}

const BADGES = {
  reading: ['', 'Reading…'],
  live: ['good', 'Live'],
  refreshing: ['good', 'Live'],
  paused: ['', 'Not live'],
  outdated: ['warn', 'The data has changed'],
  failed: ['bad', 'Not live'],
} as const;

export function pageStatus(
  live: LivePage,
  plan: QueryPlan,
  noun: string,
  isReachable: boolean,
): TemplateResult {
  const [look, state] = BADGES[isReachable ? live.state.is : 'failed'];
  const hasPrevious = live.number > 1;
  const hasNext = live.page?.next !== undefined && !live.isPartial;
  // A button with `disabled` would lose the focus while its page loads.
  return html`<div class="bar status">
    <span class="bar">
      <button
        aria-label="Previous page"
        aria-disabled=${!hasPrevious}
        @click=${() => hasPrevious && live.previous()}
      >
        ‹
      </button>
      <span class="hint">Page ${live.number}</span>
      <button
        aria-label="Next page"
        aria-disabled=${!hasNext}
        @click=${() => hasNext && live.next()}
      >
        ›
      </button>
    </span>
    <span class="badge ${look}">${state}</span>
    <span class="hint summary" role="status" aria-busy=${live.state.is === 'reading'}
      >${summary(live, plan, noun)}</span
    >
    ${live.state.is === 'outdated' ? html`<button @click=${() => live.reload()}>Refresh</button>` : nothing}
    ${action(live)}
  </div>`;
}
