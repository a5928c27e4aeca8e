/** Renders a table of the metadata quorum's members, with the role and lag of each. */
import { html } from 'lit';
import type { TemplateResult } from 'lit';
import type { QuorumInfo } from '@odradek/client';
import { formatCount } from '../look/figures.ts';

export const quorumSummary = ({
  leaderId,
  leaderEpoch,
  highWatermark,
  members,
}: QuorumInfo): TemplateResult =>
  html`<section>
    <h2>Metadata quorum</h2>
    <div class="panel" tabindex="0" role="region" aria-label="Metadata quorum">
      <table>
        <thead>
          <tr>
            <th>Member</th>
            <th>Role</th>
            <th class="number">Lag</th>
            <th class="number">Last contact</th>
          </tr>
        </thead>
        <tbody>
          ${members.map(
            ({ nodeId, role, lag, silentMs }) =>
              html`<tr>
                <td>${nodeId}</td>
                <td><span class="badge ${role === 'leader' ? 'good' : ''}">${role}</span></td>
                <td class="number">${formatCount(lag)}</td>
                <td class="number">${role === 'leader' ? 'now' : silence(silentMs)}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>
    <p class="hint">
      ${leaderId < 0 ? 'No leader' : `Leader: node ${leaderId}`}, epoch ${leaderEpoch}, high
      watermark ${formatCount(highWatermark)}
    </p>
  </section>`;

/** Members of the quorum fetch twice a second, so a shorter silence is normal. */
const SILENCE_SHOWN_MS = 1500;
const silence = (silentMs: number | undefined): string => {
  if (silentMs === undefined) return '—';
  return silentMs < SILENCE_SHOWN_MS ? 'now' : `${formatCount(Math.round(silentMs / 1000))} s ago`;
};
