/**
 * Lists the latest changes to the cards on the demo's board, and what has happened to the brokers in between. A change
 * shows its progress: pending, sent to the brokers, or replicated.
 */
import { html } from 'lit';
import type { TemplateResult } from 'lit';
import { repeat } from 'lit/directives/repeat.js';
import { COLUMNS } from '../board/columns.ts';
import { insertByTime } from '../board/activities.ts';
import type { Activity } from '../board/activities.ts';
import type { ClusterEvent } from '../session/cluster-events.ts';
import type { Session } from '../session/session.ts';

const SHOWN = 12;
/** A change that is not replicated yet counts as 'pending' while the page is disconnected, and as 'sent' otherwise. */
const STEPS = ['pending', 'sent', 'replicated'] as const;

export const activityList = (session: Session): TemplateResult => html`
  <ol class="activities">
    ${repeat(
      entriesOf(session).slice(0, SHOWN),
      ({ id }) => id,
      (entry) => ('card' in entry ? activityLine(session, entry) : eventLine(entry)),
    )}
  </ol>
`;

type Entry = Activity | ClusterEvent;

/** The oldest event is inserted first, so that events of the same millisecond keep their order. */
const entriesOf = (session: Session): readonly Entry[] =>
  session
    .getSnapshot()
    .events.reduceRight<readonly Entry[]>(insertByTime, session.activities.getSnapshot());

const eventLine = ({ text, isGood, atMs }: ClusterEvent): TemplateResult => html`
  <li class="event ${isGood ? 'good' : 'bad'}">
    <span class="told">${text}</span>
    <span class="took">${timeOf(atMs)}</span>
  </li>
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
  new Date(atMs).toLocaleTimeString('en', { timeStyle: 'medium', hourCycle: 'h23' });
