/** Lists the versions of a record that the log still has, each with the fields that it changed. */
import { LitElement, css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { isFileRef } from '@odradek/rooms/operator';
import type { BrowsedRecord, RecordId, RoomData } from '@odradek/rooms/operator';
import { noticeStyles, problem } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatSeconds } from '../rooms/rooms-view.ts';
import { Loaded } from '../shell/loaded.ts';
import { cellStyles, plainValue } from './cells.ts';
import { FIELDS_MAX } from './columns.ts';
import { inTable } from './place.ts';
import type { TableScope } from './place.ts';
import { changedFields, cut, fieldOf, hasFields } from './values.ts';

/** Older versions replace the newest ones beyond this number. */
const VERSIONS_KEPT = 100;

type History = Awaited<ReturnType<RoomData['history']>>;

export class RowHistoryElement extends LitElement {
  static readonly tag = 'odradek-data-history';
  static override properties = { version: { attribute: false } };
  static override styles = [
    base,
    noticeStyles,
    cellStyles,
    css`
      li {
        margin-bottom: 10px;
        padding-left: 10px;
        border-left: 2px solid var(--line);
        list-style: none;
      }
      ins,
      del {
        padding: 0 3px;
        border-radius: 3px;
        background: var(--bad-soft);
      }
      ins {
        background: var(--good-soft);
        text-decoration: none;
      }
      summary {
        cursor: pointer;
      }
      details > .mono {
        white-space: pre-wrap;
      }
    `,
  ];
  declare scope: TableScope;
  declare recordId: RecordId;
  /** A text that changes with the record. */
  declare version: string;
  readonly #history = new Loaded(this, () => this.#load());
  /** What was shown when the operator asked for older versions. */
  #newer: History | undefined;
  /** One read runs at a time, also for a record that changes all the time. */
  #state: 'idle' | 'reading' = 'idle';
  #readVersion: string | undefined;

  async #load(): Promise<History> {
    const { scope, recordId: id } = this;
    const newer = this.#newer;
    this.#state = 'reading';
    this.#readVersion = this.version;
    this.requestUpdate();
    try {
      const { versions, older } = await scope.data.history({
        ...inTable(scope),
        id,
        before: newer?.older,
      });
      return { versions: [...(newer?.versions.slice(-VERSIONS_KEPT) ?? []), ...versions], older };
    } finally {
      this.#state = 'idle';
    }
  }

  override willUpdate(): void {
    if (this.version !== this.#readVersion) this.#continue(undefined);
  }

  #continue(newer: History | undefined): void {
    if (this.#state === 'reading') return;
    this.#newer = newer;
    void this.#history.refresh();
  }

  override render(): TemplateResult {
    const { value, error } = this.#history;
    const { versions = [], older } = value ?? {};
    return html`<ul aria-label="History">
        ${versions.map((version, at) => entry(version, versions[at + 1]))}
      </ul>
      ${problem(error, () => this.#continue(this.#newer))}
      ${older === undefined ? nothing : html`<button @click=${() => this.#continue(value)}>Show older versions</button>`}
      <p class="hint">
        ${this.#state === 'reading' ? 'Reading the log…' : value && older === undefined ? 'The log has no older version.' : ''}
      </p>`;
  }
}

const entry = (version: BrowsedRecord, before: BrowsedRecord | undefined): TemplateResult =>
  html`<li>
    <details>
      <summary class="hint">
        <b>${version.isOfOperator ? 'Edit in the console' : (version.author ?? 'No author')}</b> at
        ${formatSeconds(version.editedMs ?? version.timestampMs)}
      </summary>
      ${plainValue(version.value, 'panel')}
    </details>
    ${changes(version, before)}
  </li>`;

function changes(
  { value, isShortened }: BrowsedRecord,
  before: BrowsedRecord | undefined,
): unknown {
  if (value === null) return 'Deleted';
  if (before === undefined) return 'The oldest version found';
  if (before.value === null) return 'Created again';
  if (!hasFields(value) || !hasFields(before.value)) return change('Value', before.value, value);
  const names = changedFields(before.value, value).slice(0, FIELDS_MAX);
  if (names.length === 0)
    return isShortened ? 'The value is too long to compare' : 'No field changed';
  return names.map((name) => change(name, fieldOf(before.value, name), fieldOf(value, name)));
}

/** A file is shown by its name. */
const brief = (value: unknown): TemplateResult =>
  plainValue(isFileRef(value) ? value.name : value, 'cell');

const change = (name: string, before: unknown, after: unknown): TemplateResult =>
  html`<p>
    <span class="quiet-text">${cut(name, 100)}</span>
    ${before === undefined ? nothing : html`<del>${brief(before)}</del>`} →
    <ins>${brief(after)}</ins>
  </p>`;
