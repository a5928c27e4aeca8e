/** Renders two tables for a group: one lists its members, and the other lists its partitions. */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { GroupDescription, GroupMember, TopicPartition } from '@odradek/client';
import { formatCount } from '../look/figures.ts';
import type { GroupPartition } from './group-facts.ts';

const READERS_SHOWN = 3;

export function memberTable({ epoch: groupEpoch, members }: GroupDescription): TemplateResult {
  return html`<section>
    <h2>Members</h2>
    <div class="panel" tabindex="0" role="region" aria-label="Members">
      <table>
        <thead>
          <tr>
            <th>Client</th>
            <th>Host</th>
            ${groupEpoch === undefined ? nothing : html`<th class="number epoch">Epoch</th>`}
            <th>Partitions</th>
          </tr>
        </thead>
        <tbody>
          ${members.map(
            ({ memberId, clientId, clientHost, instanceId, epoch, assignment }) =>
              html`<tr>
                <td>
                  ${clientId}
                  <span class="hint mono">${instanceId ?? memberId}</span>
                </td>
                <td class="mono">${clientHost.replace(/^\//, '')}</td>
                ${
                  groupEpoch === undefined
                    ? nothing
                    : html`<td class="number epoch">${count(epoch)}</td>`
                }
                <td>${assignment.length === 0 ? 'none' : formatAssignment(assignment)}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>
  </section>`;
}

/** `hrefOf` returns the address of a partition's records. */
export function partitionTable(
  partitions: readonly GroupPartition[],
  { type, members }: GroupDescription,
  hrefOf: (partition: TopicPartition) => string,
): TemplateResult {
  if (partitions.length === 0)
    return html`<p class="quiet-text">This group has no offsets and no assigned partitions.</p>`;
  const most = Math.max(1, ...partitions.map(({ lag }) => lag ?? 0));
  const clients = new Map(members.map(({ memberId, clientId }) => [memberId, clientId]));
  const isQueue = type === 'share';
  return html`<section>
    <h2>Partitions</h2>
    <div class="panel" tabindex="0" role="region" aria-label="Partitions">
      <table>
        <thead>
          <tr>
            <th>Partition</th>
            <th class="number">${isQueue ? 'Finished before' : 'Committed'}</th>
            <th class="number">End</th>
            <th class="number">Lag</th>
            <th>Assigned to</th>
          </tr>
        </thead>
        <tbody>
          ${partitions.map(
            ({ topic, partition, offset, logEndOffset, lag, memberIds }) =>
              html`<tr>
                <td>
                  <a href=${hrefOf({ topic, partition })}>${topic}-${partition}</a>
                </td>
                <td class="number">${count(offset)}</td>
                <td class="number">${count(logEndOffset)}</td>
                <td class="number">
                  <span class="lag">
                    ${
                      lag === undefined || lag === 0
                        ? nothing
                        : html`<meter
                            aria-label="Lag, compared with the largest lag"
                            max=${most}
                            value=${lag}
                          ></meter>`
                    }
                    ${count(lag)}
                  </span>
                </td>
                <td>${readers(memberIds.map((each) => clients.get(each) ?? each))}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>
  </section>`;
}

const readers = (names: readonly string[]): string => {
  if (names.length === 0) return '—';
  const others = names.length - READERS_SHOWN;
  return `${names.slice(0, READERS_SHOWN).join(', ')}${others > 0 ? ` and ${others} more` : ''}`;
};

const count = (value: number | undefined): string =>
  value === undefined ? '—' : formatCount(value);

/** Formats assigned partitions as "orders 0, 3; payments 1". */
const formatAssignment = (assignment: GroupMember['assignment']): string => {
  const byTopic = new Map<string, number[]>();
  for (const { topic, partition } of assignment)
    byTopic.set(topic, [...(byTopic.get(topic) ?? []), partition]);
  return [...byTopic]
    .map(([topic, partitions]) => `${topic} ${partitions.sort((a, b) => a - b).join(', ')}`)
    .join('; ');
};
