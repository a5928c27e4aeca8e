/** The tables on the page of a room. Names, keys, values and states come from users, and are only ever text. */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { RoomDescription, StoredRecord } from '@odradek/rooms/operator';
import { formatCount } from '../look/figures.ts';
import { asLine } from '../messages/decoding.ts';
import { formatSeconds } from './rooms-view.ts';

const VALUE_BYTES_MAX = 320;
const MEMBERS_SHOWN = 100;

/** A record without its bytes, which are views of a whole batch. */
export interface ShownRecord extends Omit<StoredRecord, 'value' | 'headers'> {
  readonly text: string;
}

export const shownRecord = ({ value, headers: _, ...record }: StoredRecord): ShownRecord => ({
  ...record,
  text:
    value === null
      ? 'null'
      : asLine(value.subarray(0, VALUE_BYTES_MAX), value.length > VALUE_BYTES_MAX),
});

export function memberTable(
  { members, online }: RoomDescription,
  linkOf: (userId: string) => string,
): TemplateResult {
  const shown = members.slice(0, MEMBERS_SHOWN);
  return html`<section>
    <h2>Members online</h2>
    <div class="panel members" tabindex="0" role="region" aria-label="Members online">
      <table>
        <thead>
          <tr>
            <th>User</th>
            <th>State</th>
          </tr>
        </thead>
        <tbody>
          ${shown.map(
            ({ user, state }) =>
              html`<tr>
                <td>
                  <a href=${linkOf(user.id)}>${user.name ?? user.id}</a>
                  ${user.name === undefined ? nothing : html`<span class="hint">${user.id}</span>`}
                </td>
                <td class="mono">${state}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>
    ${
      online > shown.length
        ? html`<p class="hint">${formatCount(online - shown.length)} more are online.</p>`
        : nothing
    }
  </section>`;
}

const noteOf = ({ edit, version }: ShownRecord): string =>
  [edit && 'edited', version > 1 && `version ${version}`].filter(Boolean).join(', ');

/** The records of a topic, with a list for each of its tables. */
export function recordTables(
  records: readonly ShownRecord[],
  linkOf: (record: ShownRecord) => string,
  linkOfTable: (name: string) => string,
): TemplateResult[] {
  const nameOf = ({ topic, table }: ShownRecord): string => (table ? `${topic}/${table}` : topic);
  return [...new Set(records.map(nameOf))].sort().map((name) => {
    const own = records.filter((it) => nameOf(it) === name);
    return html`<h3><a href=${linkOfTable(name)}>${name}</a></h3>
      ${recordTable(name, own, linkOf)}`;
  });
}

/** Newest first. Each offset links to the whole record that has the value. */
function recordTable(
  name: string,
  records: readonly ShownRecord[],
  linkOf: (record: ShownRecord) => string,
): TemplateResult {
  const hasKeys = records.some(({ key }) => key !== null);
  const hasNotes = records.some(noteOf);
  return html`<div class="panel records" tabindex="0" role="region" aria-label="Records of ${name}">
    <table>
      <thead>
        <tr>
          <th class="number">Offset</th>
          <th>Time</th>
          <th>Author</th>
          ${hasKeys ? html`<th>Key</th>` : nothing}
          <th>Value</th>
          ${hasNotes ? html`<th>Note</th>` : nothing}
        </tr>
      </thead>
      <tbody>
        ${[...records].reverse().map(
          (record) =>
            html`<tr>
              <td class="number"><a href=${linkOf(record)}>${record.offset}</a></td>
              <td class="time">${formatSeconds(record.timestampMs)}</td>
              <td class="name">${record.author ?? '—'}</td>
              ${hasKeys ? html`<td class="name mono">${record.key ?? '—'}</td>` : nothing}
              <td class="value mono">${record.text}</td>
              ${hasNotes ? html`<td class="time">${noteOf(record)}</td>` : nothing}
            </tr>`,
        )}
      </tbody>
    </table>
  </div>`;
}
