/** One table of one room: its tools, its grid, and the open row. Another table or user gets a new element. */
import { LitElement, css, html, nothing } from 'lit';
import type { PropertyValues, TemplateResult } from 'lit';
import { keyed } from 'lit/directives/keyed.js';
import { asError, messageOf } from '@odradek/client/errors';
import type { RecordId, RoomAccess } from '@odradek/rooms/operator';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { sortingStyles } from '../elements/sorting.ts';
import { base } from '../look/base.ts';
import { Loaded } from '../shell/loaded.ts';
import { cellStyles } from './cells.ts';
import { FIELDS_MAX, columnsOf, fieldsOf } from './columns.ts';
import { Dependent } from './dependent.ts';
import { FilePreviewElement } from './file-preview.ts';
import { gridStyles, gridTable } from './grid.ts';
import { LivePage } from './live-page.ts';
import { pageStatus } from './page-status.ts';
import { inTable, openRowOf, tablePlace, wantedOf } from './place.ts';
import type { TableScope, Wanted } from './place.ts';
import { planOf } from './query-plan.ts';
import type { QueryPlan } from './query-plan.ts';
import { RowEditorElement, mayEdit } from './row-editor.ts';
import type { EditorTask } from './row-editor.ts';
import { RowPanelElement } from './row-panel.ts';
import { TableToolsElement } from './table-tools.ts';
import { nounOf } from './values.ts';

const REVISION_MS = 500;
const RELATIONS_MS = 10_000;

export class TableBrowserElement extends LitElement {
  static readonly tag = 'odradek-data-table';
  static readonly uses = [FilePreviewElement, RowEditorElement, RowPanelElement, TableToolsElement];
  static override properties = {
    scope: { attribute: false },
    access: { attribute: false },
    shownProblem: { attribute: false },
    task: { state: true },
  };
  static override styles = [
    base,
    noticeStyles,
    sortingStyles,
    cellStyles,
    gridStyles,
    css`
      :host {
        display: flex;
        gap: 12px;
        min-width: 0;
        min-height: 0;
      }
      .rows {
        display: flex;
        flex: 1;
        flex-direction: column;
        gap: 8px;
        min-width: 0;
      }
      .sheet {
        flex: 1 1 0;
        min-height: 240px;
        isolation: isolate;
      }
      .sheet .notice {
        position: sticky;
        left: 0;
        max-width: none;
      }
      .problem {
        margin: 0;
      }
      .summary {
        flex: 1 1 120px;
      }
      [aria-disabled='true'] {
        cursor: default;
        opacity: 0.45;
      }
      odradek-data-row {
        flex: 0 0 360px;
        min-width: 0;
      }
      @media (max-width: 1000px) {
        .rows:has(+ odradek-data-row) {
          display: none;
        }
        odradek-data-row {
          flex: 1;
        }
      }
    `,
  ];
  declare scope: TableScope;
  /** Renewed every few seconds during "View as user". The rows are then read again, because rules can change without a write. */
  declare access: RoomAccess | undefined;
  /** The error that is already shown above this element. */
  declare shownProblem: string | undefined;
  declare protected task: EditorTask | undefined;
  readonly #live = new LivePage(this, (request) => this.scope.data.rows(request));
  readonly #revision = new Loaded(this, () => this.#poll(), { everyMs: REVISION_MS });
  readonly #relations = new Dependent(
    this,
    () => this.#values.length > 0,
    () => this.scope.data.relations(inTable(this.scope)),
    {
      everyMs: RELATIONS_MS,
    },
  );
  #query!: { readonly wanted: Wanted; readonly plan: QueryPlan } | Error;
  /** Of the last page that had rows. They keep the columns in place while another page loads. */
  #values: readonly unknown[] = [];
  #rechecks = 0;

  async #poll(): Promise<string> {
    const revision = await this.scope.data.revision(inTable(this.scope));
    // The server may have restarted with another version of the app.
    if (this.#revision.error) this.#recheck();
    await this.#live.notice(revision);
    return revision;
  }

  #recheck(): void {
    this.#rechecks += 1;
    void this.#live.recheck();
  }

  override willUpdate(changed: PropertyValues): void {
    if (changed.get('access') !== undefined) this.#recheck();
    const { table, place, user } = this.scope;
    const records = this.#live.page?.records;
    if (records?.length) this.#values = records.map(({ value }) => value);
    try {
      const wanted = wantedOf(place);
      const plan = planOf(table, wanted);
      this.#query = { wanted, plan };
      void this.#live.show({
        ...inTable(this.scope),
        ...plan.selection,
        user,
        withHidden: user && place.hidden === undefined,
      });
    } catch (error) {
      this.#query = asError(error);
    }
  }

  find(): void {
    this.renderRoot.querySelector<HTMLElement>(TableToolsElement.tag)?.focus();
  }

  step(by: number): void {
    const rows = [...this.renderRoot.querySelectorAll('tbody tr')];
    const from =
      this.renderRoot.querySelector('tbody tr:focus-within') ??
      this.renderRoot.querySelector('tr[aria-current]');
    rows[from ? rows.indexOf(from) + by : 0]?.querySelector('a')?.focus();
  }

  async closeRow(): Promise<void> {
    if (this.scope.place.row === undefined) return;
    const opener = this.renderRoot.querySelector<HTMLElement>('tr[aria-current] a');
    this.scope.go({ ...this.scope.place, row: undefined });
    // On a narrow screen, the grid cannot take the focus until the panel is gone.
    await new Promise(requestAnimationFrame);
    (opener ?? this.renderRoot.querySelector<HTMLElement>('.sheet'))?.focus();
  }

  override render(): TemplateResult {
    const { scope, task } = this;
    const query = this.#query;
    if (query instanceof Error)
      return emptyState({ heading: query.message, action: this.#showAll() });
    const id = openRowOf(scope.place);
    return html`${this.#rows(query.wanted, query.plan)}
    ${
      id &&
      keyed(
        scope.place.row,
        html`<odradek-data-row
          .scope=${scope}
          .recordId=${id}
          .revision=${`${this.#revision.value} ${this.#rechecks}`}
          .relations=${this.#relations.value}
          @edit=${() => this.#begin('edit', id)}
          @delete=${() => this.#begin('delete', id)}
          @closed=${this.closeRow}
        ></odradek-data-row>`,
      )
    }
    ${
      task &&
      keyed(
        task,
        html`<odradek-data-editor
          .scope=${scope}
          .task=${task}
          .knownFields=${fieldsOf(scope.table.fields, this.#values)}
          @saved=${() => this.#revision.refresh()}
          @closed=${() => {
            if (this.task === task) this.task = undefined;
          }}
        ></odradek-data-editor>`,
      )
    }`;
  }

  #rows(wanted: Wanted, plan: QueryPlan): TemplateResult {
    const { scope } = this;
    const { table, user } = scope;
    const { state, page } = this.#live;
    const records = page?.records ?? [];
    const columns = columnsOf(table, this.#values);
    const edit = (id: RecordId, field: string): void => void this.#begin('edit', id, field);
    const error =
      state.is === 'failed' ? state.error : (this.#revision.error ?? this.#relations.error);
    return html`<div class="rows">
      <odradek-data-tools .scope=${scope} .wanted=${wanted} .columns=${columns}>
        ${mayEdit(scope) ? html`<button class="primary" @click=${() => (this.task = { kind: 'add' })}>${user ? 'Try a new' : 'Add'} ${nounOf(table)}</button>` : html`<span class="hint"><span class="badge">Read-only</span> ${table.whyReadOnly}</span>`}
      </odradek-data-tools>
      ${problem(error?.message === this.shownProblem ? undefined : error, () => void Promise.all([this.#live.reload(), this.#relations.refresh()]))}
      <div class="panel sheet" tabindex="0" role="region" aria-label="Rows" @keydown=${this.#onKey}>
        ${gridTable({ scope, plan, columns, records, relations: this.#relations.value, edit })}
        ${records.length > 0 || state.is === 'failed' ? nothing : this.#noRows(wanted)}
      </div>
      ${columns.length < FIELDS_MAX ? nothing : html`<p class="hint">The grid shows the first ${FIELDS_MAX} fields.</p>`}
      ${pageStatus(this.#live, plan, nounOf(table), this.#revision.error === undefined)}
    </div>`;
  }

  #noRows({ filters, search }: Wanted): TemplateResult {
    const { table, user, place } = this.scope;
    const live = this.#live;
    const noun = nounOf(table);
    if (live.state.is === 'reading') return waiting(`Reading the ${noun}s…`);
    if (live.isPartial)
      return emptyState({
        heading: 'Nothing found so far',
        text: 'The scan has not reached the end of the table.',
      });
    if (live.number > 1) return emptyState({ heading: `No more ${noun}s` });
    if (filters.length > 0 || search !== '')
      return emptyState({ heading: `No ${noun} matches`, action: this.#showAll() });
    if (user && place.hidden) return emptyState({ heading: `${user.id} sees no ${noun}s here` });
    return emptyState({
      heading: `No ${noun}s yet`,
      text: 'They appear here as soon as your app writes them.',
    });
  }

  #showAll(): TemplateResult {
    const { hrefOf, place, table } = this.scope;
    return html`<a class="button" href=${hrefOf(tablePlace(place, table.name))}>Show all</a>`;
  }

  #onKey(event: KeyboardEvent): void {
    if (event.key !== 'ArrowDown' && event.key !== 'ArrowUp') return;
    event.preventDefault();
    this.step(event.key === 'ArrowDown' ? 1 : -1);
  }

  /** Reads the record again, because the grid may have a shortened value. */
  async #begin(kind: 'edit' | 'delete', id: RecordId, field?: string): Promise<void> {
    const { scope } = this;
    if (!mayEdit(scope)) return;
    try {
      const record = await scope.data.record({ ...inTable(scope), id });
      if (record === null) throw new Error(`This ${nounOf(scope.table)} has been deleted.`);
      if (record.isShortened && kind === 'edit')
        throw new Error('This value is too large to edit here.');
      this.task ??= { kind, record, field };
    } catch (error) {
      scope.notify(messageOf(error), 'failed');
    }
  }
}
