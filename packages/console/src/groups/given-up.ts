/** Renders what a share group has given up: the totals, the state of its dead-letter topic, and the latest records. */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { GivenUp, GivenUpMessages, GivenUpReason, TopicPartition } from '@odradek/client';
import { formatCount, formatTime } from '../look/figures.ts';
import { rangeOf } from './deliveries.ts';

const SHOWN_MAX = 100;
const REASONS: Readonly<Record<GivenUpReason, string>> = {
  deliveryLimit: 'delivery limit',
  rejected: 'rejected',
  deleted: 'deleted',
};

export interface GivenUpLinks {
  readonly record: (partition: TopicPartition, offset: number) => string;
  readonly topic: (name: string) => string;
}

const sum = ({ partitions }: GivenUp, name: GivenUpReason | 'waiting'): number =>
  partitions.reduce((all, it) => all + it[name], 0);

export const totalGivenUp = (givenUp: GivenUp): number =>
  (['deliveryLimit', 'rejected', 'deleted', 'waiting'] as const).reduce(
    (all, name) => all + sum(givenUp, name),
    0,
  );

export function givenUpSection(
  givenUp: GivenUp,
  links: GivenUpLinks,
): TemplateResult | typeof nothing {
  const { latest, deadLetterTopic, deadLetterProblem } = givenUp;
  if (totalGivenUp(givenUp) === 0 && deadLetterProblem === undefined) return nothing;
  const waiting = sum(givenUp, 'waiting');
  const newestFirst = latest.toSorted(
    (a, b) => (b.timestampMs ?? Number.MAX_VALUE) - (a.timestampMs ?? Number.MAX_VALUE),
  );
  return html`<section class="given-up">
    <h2>Given up</h2>
    <p>
      ${formatCount(sum(givenUp, 'deliveryLimit'))} at the delivery limit,
      ${formatCount(sum(givenUp, 'rejected'))} rejected, ${formatCount(sum(givenUp, 'deleted'))}
      deleted before they were processed.
      ${
        deadLetterTopic === undefined
          ? 'The group has no dead-letter topic.'
          : html`Dead-letter topic: <a href=${links.topic(deadLetterTopic)}>${deadLetterTopic}</a>`
      }
    </p>
    ${
      waiting === 0 && deadLetterProblem === undefined
        ? nothing
        : html`<p>
            <span class="badge warn">${formatCount(waiting)} waiting</span>
            ${
              deadLetterProblem === undefined
                ? 'They are not in the dead-letter topic yet.'
                : `The dead-letter topic cannot be used: ${deadLetterProblem}`
            }
          </p>`
    }
    ${latest.length === 0 ? nothing : table(newestFirst.slice(0, SHOWN_MAX), links)}
  </section>`;
}

const table = (rows: readonly GivenUpMessages[], links: GivenUpLinks): TemplateResult =>
  html`<div class="panel" tabindex="0" role="region" aria-label="Given up">
      <table>
        <thead>
          <tr>
            <th>Partition</th>
            <th>Offsets</th>
            <th class="number">Deliveries</th>
            <th>Reason</th>
            <th class="time">Time</th>
          </tr>
        </thead>
        <tbody>
          ${rows.map(
            (each) =>
              html`<tr>
                <td>${each.topic}-${each.partition}</td>
                <td>
                  ${
                    each.reason === 'deleted'
                      ? rangeOf(each)
                      : html`<a href=${links.record(each, each.firstOffset)}>${rangeOf(each)}</a>`
                  }
                </td>
                <td class="number">${formatCount(each.deliveryCount)}</td>
                <td><span class="badge bad">${REASONS[each.reason]}</span></td>
                <td class="time">
                  ${each.timestampMs === undefined ? '—' : formatTime(each.timestampMs)}
                </td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>
    <p class="hint">The latest entries. The totals count all records.</p>`;
