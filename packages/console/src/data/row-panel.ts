/** Shows one record with its author, its children and its history. Fires "edit", "delete" and "closed". */
import { LitElement, css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { messageOf } from '@odradek/client/errors';
import type { BrowsedRecord, RecordId } from '@odradek/rooms/operator';
import { noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatSeconds } from '../rooms/rooms-view.ts';
import { Loaded } from '../shell/loaded.ts';
import { cellStyles, fieldValue, hidesField, plainValue } from './cells.ts';
import type { Relations } from './cells.ts';
import { FIELDS_MAX, fieldsOf } from './columns.ts';
import { referringTo } from './filters.ts';
import { filterParameter, inTable, tablePlace } from './place.ts';
import type { TableScope } from './place.ts';
import { mayEdit } from './row-editor.ts';
import { RowHistoryElement } from './row-history.ts';
import { cut, hasFields, indented, labelOf, nounOf } from './values.ts';
import { whyHidden } from './verdicts.ts';

/** How often the panel compares revisions. It sends a request only if they differ. */
const CHECK_MS = 250;

type Read = BrowsedRecord | null;

export class RowPanelElement extends LitElement {
  static readonly tag = 'odradek-data-row';
  static readonly uses = [RowHistoryElement];
  static override properties = { scope: { attribute: false }, relations: { attribute: false } };
  static override styles = [
    base,
    noticeStyles,
    cellStyles,
    css`
      :host {
        position: relative;
        min-height: 360px;
      }
      aside {
        position: absolute;
        inset: 0;
        display: grid;
        grid-template-columns: minmax(0, 1fr);
        gap: 10px;
        align-content: start;
        padding: 10px 14px;
        overflow-wrap: anywhere;
      }
      h2:focus-visible {
        outline: 0;
      }
      h3,
      dl {
        padding-top: 10px;
        border-top: 1px solid var(--line);
        font-size: inherit;
      }
      dl {
        display: grid;
        grid-template-columns: fit-content(35%) minmax(0, 1fr);
        gap: 5px 14px;
      }
      dt {
        color: var(--text-quiet);
      }
      dd > bdi,
      dd > .mono,
      .whole > * {
        white-space: pre-wrap;
      }
      .note {
        padding: 6px 10px;
        border-radius: var(--radius);
        background: var(--warn-soft);
      }
    `,
  ];
  declare scope: TableScope;
  declare relations: Relations | undefined;
  declare recordId: RecordId;
  declare revision: string | undefined;
  readonly #read: Loaded<Read> = new Loaded(this, () => this.#load(), { everyMs: CHECK_MS });
  #last: { readonly revision: string | undefined; readonly read: Promise<Read> } | undefined;

  #load(): Promise<Read> {
    const { scope, revision, recordId: id } = this;
    if (this.#last === undefined || this.#last.revision !== revision)
      this.#last = {
        revision,
        read: scope.data.record({ ...inTable(scope), id, user: scope.user }),
      };
    return this.#last.read;
  }

  override firstUpdated(): void {
    this.renderRoot.querySelector('h2')!.focus({ preventScroll: true });
  }

  override render(): TemplateResult {
    const { scope, recordId } = this;
    const { value: record, error } = this.#read;
    const noun = nounOf(scope.table);
    return html`<aside class="panel" aria-labelledby="name">
      <div class="bar">
        <h2 id="name" class="grow" tabindex="-1">
          ${'key' in recordId ? '' : 'Offset '}${labelOf(recordId)}
        </h2>
        <button class="quiet" aria-label="Close the ${noun}" @click=${() => this.#fire('closed')}>
          ✕
        </button>
      </div>
      ${problem(error, () => (this.#last = undefined))}
      ${record === undefined && !error ? waiting(`Reading the ${noun}…`) : nothing}
      ${record === null ? html`<p class="note">This ${noun} does not exist, or has been deleted.</p>` : nothing}
      ${record && this.#record(record)} ${this.#children()}
      ${
        record === undefined || (scope.user && scope.place.hidden)
          ? nothing
          : html`<h3>
                History${scope.user && html` <span class="hint">as an operator sees it</span>`}
              </h3>
              <odradek-data-history
                .scope=${scope}
                .recordId=${recordId}
                .version=${`${record?.offset} ${record?.editOffset}`}
              ></odradek-data-history>`
      }
    </aside>`;
  }

  #record(record: BrowsedRecord): TemplateResult {
    const { scope } = this;
    const { author, timestampMs, editedMs, hidden, value } = record;
    return html`<p class="hint">
        ${record.isOfOperator ? 'Written in the console' : 'Written'}
        ${author === null ? 'without an author' : html`${record.isOfOperator ? 'in the name of' : 'by'} <b>${author}</b>`}
        at ${formatSeconds(timestampMs)}${editedMs && `, edited at ${formatSeconds(editedMs)}`}
      </p>
      <div class="bar">
        ${
          mayEdit(scope)
            ? html`<button @click=${() => this.#fire('edit')}>
                  ${scope.user ? 'Try an edit' : 'Edit'}
                </button>
                <button @click=${() => this.#fire('delete')}>
                  ${scope.user ? 'Try to delete' : 'Delete'}
                </button>`
            : nothing
        }
        <button @click=${() => this.#copy(value)}>Copy JSON</button>
      </div>
      ${record.problem && html`<p class="note">${record.problem}</p>`}
      ${hidden && html`<p class="note">${scope.user?.id} does not see ${hidden.fields?.join(', ') ?? `this ${nounOf(scope.table)}`}. ${whyHidden(hidden.verdict)}</p>`}
      ${hasFields(value) ? this.#fields(record) : html`<p class="whole">${plainValue(value, 'panel')}</p>`}`;
  }

  #fields(record: BrowsedRecord): TemplateResult {
    const { scope, relations } = this;
    const fields = fieldsOf(scope.table.fields, [record.value]);
    return html`<dl>
        ${fields.map(
          ({ name }) =>
            html`<dt class=${hidesField(record, name) ? 'withheld' : ''}>${cut(name, 100)}</dt>
              <dd>${fieldValue({ scope, relations, record }, name, 'panel')}</dd>`,
        )}
      </dl>
      ${fields.length < FIELDS_MAX ? nothing : html`<p class="hint">These are the first ${FIELDS_MAX} fields. The JSON has all.</p>`}`;
  }

  #children(): TemplateResult | typeof nothing {
    const { scope, recordId } = this;
    if (!('key' in recordId)) return nothing;
    const links = Object.entries(this.relations ?? {}).flatMap(([table, relations]) =>
      relations
        .filter(({ parentTable }) => parentTable === scope.table.name)
        .map(({ field }) => {
          const fields = scope.tables.find(({ name }) => name === table)?.fields;
          const kind = fields?.find(({ name }) => name === field)?.kind;
          const filter = filterParameter([referringTo(recordId.key, field, kind)]);
          return html`<a href=${scope.hrefOf({ ...tablePlace(scope.place, table), filter })}
            >${table} by ${field} →</a
          >`;
        }),
    );
    return links.length > 0
      ? html`<h3>Related rows</h3>
          ${links}`
      : nothing;
  }

  async #copy(value: unknown): Promise<void> {
    try {
      await navigator.clipboard.writeText(indented(value));
      this.scope.notify('Copied the JSON.');
    } catch (error) {
      this.scope.notify(`The browser did not allow copying: ${messageOf(error)}`, 'failed');
    }
  }

  #fire(type: 'edit' | 'delete' | 'closed'): void {
    this.dispatchEvent(new Event(type));
  }
}
