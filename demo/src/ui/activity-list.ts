/**
 * Lists the latest changes to the cards on the demo's board. Each entry shows the progress of the change: pending, sent
 * to the brokers, or replicated.
 */
import { html } from 'lit';
import type { TemplateResult } from 'lit';
import { repeat } from 'lit/directives/repeat.js';
import { COLUMNS } from '../board/columns.ts';
import type { Activity } from '../board/activities.ts';
import type { Session } from '../session/session.ts';

const SHOWN = 8;
/** A change that is not replicated yet counts as 'pending' while the page is disconnected, and as 'sent' otherwise. */
const STEPS = ['pending', 'sent', 'replicated'] as const;

export const activityList = (session: Session): TemplateResult => html`
  <ol class="activities">
    ${repeat(
      session.activities.getSnapshot().slice(0, SHOWN),
      ({ id }) => id,
      (activity) => activityLine(session, activity),
    )}
  </ol>
`;

const activityLine = (session: Session, activity: Activity): TemplateResult => {
  const { author, name, state, atMs } = activity;
  const tookMs = session.activities.tookMs(activity);
  const stage = state === 'waiting' ? session.getSnapshot().waitingStage : state;
  const reached = STEPS.indexOf(stage as (typeof STEPS)[number]);
  return html`
    <li class=${stage}>
      <span class="who ${session.hueOf(author)}">${author === session.id ? 'You' : name}</span>
      <span class="what">${describe(activity)}</span>
      <span class="steps" role="img" aria-label=${stage} title=${stage}
        >${STEPS.map((_, at) => html`<i class=${at <= reached ? 'reached' : ''}></i>`)}</span
      >
      <span class="took"
        >${stage !== 'replicated' ? stage : tookMs === undefined ? timeOf(atMs) : took(tookMs)}</span
      >
    </li>
  `;
};

function describe({ text, column, isDeletion }: Activity): TemplateResult {
  const card = text === '' ? 'a card' : html`<q>${text}</q>`;
  if (isDeletion) return html`deleted ${card}`;
  if (column === undefined) return html`wrote ${card}`;
  return html`moved to ${COLUMNS.find(({ id }) => id === column)!.title}: ${card}`;
}

const took = (ms: number): string =>
  ms < 1000 ? `${Math.max(ms, 1)} ms` : `${(ms / 1000).toFixed(1)} s`;

const timeOf = (atMs: number): string =>
  new Date(atMs).toLocaleTimeString('en', { hour: '2-digit', minute: '2-digit', hour12: false });
