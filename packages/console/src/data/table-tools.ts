/** The search field and the filters above the grid. */
import { LitElement, css, html, nothing } from 'lit';
import type { PropertyValues, TemplateResult } from 'lit';
import type { FieldDescription } from '@odradek/rooms/operator';
import { base } from '../look/base.ts';
import { FILTERS_MAX, OPERATORS, describeFilter, operatorsFor, typedValue } from './filters.ts';
import type { Filter, Operator, Subject } from './filters.ts';
import { filterParameter, sortParameter, subjectOf } from './place.ts';
import type { Place, TableScope, Wanted } from './place.ts';
import { hasWordsIndex } from './query-plan.ts';
import { cut, hasKeys } from './values.ts';

const TYPING_PAUSE_MS = 300;

export class TableToolsElement extends LitElement {
  static readonly tag = 'odradek-data-tools';
  static override properties = {
    scope: { attribute: false },
    wanted: { attribute: false },
    columns: { attribute: false },
    subject: { state: true },
  };
  static override styles = [
    base,
    css`
      :host {
        display: grid;
        grid-template-columns: minmax(0, 1fr);
        gap: 8px;
      }
      input:not([type='checkbox']) {
        flex: 1 1 110px;
        min-width: 0;
        max-width: 320px;
      }
      label {
        display: flex;
        align-items: center;
        font-weight: 400;
      }
      .chip {
        border-color: transparent;
        background: var(--accent-soft);
        white-space: normal;
        overflow-wrap: anywhere;
      }
      ::slotted(button) {
        margin-left: auto;
      }
    `,
  ];
  declare scope: TableScope;
  declare wanted: Wanted;
  declare columns: readonly FieldDescription[];
  /** Of the filter that is being written. Undefined while that form is closed. */
  declare protected subject: Subject | undefined;
  #typing: ReturnType<typeof setTimeout> | undefined;

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    clearTimeout(this.#typing);
  }

  override focus(): void {
    this.renderRoot.querySelector('input')?.focus();
  }

  override updated(changed: PropertyValues): void {
    if (changed.has('subject') && changed.get('subject') === undefined)
      this.renderRoot.querySelector('select')?.focus();
  }

  override render(): TemplateResult {
    const { table } = this.scope;
    const { search, filters, scansAllFields } = this.wanted;
    const isOpen = this.subject !== undefined;
    return html`<div class="bar">
        <input
          type="search"
          aria-label="Search"
          placeholder="Search ${table.name}"
          maxlength="256"
          .value=${search}
          @input=${this.#typed}
        />
        ${hasKeys(table) ? html`<button id="filter" aria-expanded=${isOpen} ?disabled=${filters.length >= FILTERS_MAX} @click=${() => (this.subject = isOpen ? undefined : (this.columns[0]?.name ?? null))}>Filter</button>` : nothing}
        ${search !== '' && hasWordsIndex(table) ? html`<label><input type="checkbox" name="scan" .checked=${scansAllFields} @change=${() => this.#change({ scan: scansAllFields ? undefined : 'all' })} />Scan all fields</label>` : nothing}
        ${filters.map(
          (filter) =>
            html`<button
              class="chip"
              name="remove filter"
              @click=${() => this.#filterBy(filters.filter((it) => it !== filter))}
            >
              <span class="unseen">Remove the filter</span> ${cut(describeFilter(filter), 60)}
              <span aria-hidden="true">✕</span>
            </button>`,
        )}
        <slot></slot>
      </div>
      ${this.subject === undefined ? nothing : this.#form(this.subject)}`;
  }

  #form(subject: Subject): TemplateResult {
    const { kind = 'unknown', choices = [] } =
      this.columns.find(({ name }) => name === subject) ?? {};
    const inLists = Object.values(this.scope.table.indexes)
      .flat()
      .filter((it) => it.includes('[]'));
    const subjects = new Set([
      null,
      ...this.columns.map(({ name }) => name),
      ...inLists.map((it) => it.replace(/\[\]$/, '')),
      subject,
    ]);
    const operators = operatorsFor(subject).filter(
      (it) => kind === 'unknown' || (kind === 'list') === (it === 'has'),
    );
    const submit = (event: Event): void => {
      event.preventDefault();
      const form = new FormData(event.target as HTMLFormElement);
      const text = form.get('value') as string;
      this.subject = undefined;
      this.#filterBy([
        ...this.wanted.filters,
        [
          subject,
          form.get('operator') as Operator,
          subject === null ? text : typedValue(text, kind),
        ],
      ]);
    };
    return html`<form class="bar" aria-label="New filter" @submit=${submit}>
      <select
        aria-label="Field"
        @change=${(event: Event) => (this.subject = subjectOf((event.target as HTMLSelectElement).value))}
      >
        ${[...subjects].map((it) => html`<option value=${sortParameter(it)} .selected=${it === subject}>${cut(it ?? 'Key', 40)}</option>`)}
      </select>
      <select name="operator" aria-label="Comparison">
        ${operators.map((it) => html`<option value=${it}>${OPERATORS[it]}</option>`)}
      </select>
      <input
        name="value"
        aria-label="Value"
        placeholder=${kind === 'date' ? '2026-12-31' : 'Value'}
        list="choices"
        autocomplete="off"
      />
      <datalist id="choices">
        ${(kind === 'boolean' ? [true, false] : choices).map((it) => html`<option value=${it}></option>`)}
      </datalist>
      <button class="primary">Apply</button>
    </form>`;
  }

  #typed(event: Event): void {
    const search = (event.target as HTMLInputElement).value;
    clearTimeout(this.#typing);
    this.#typing = setTimeout(() => this.#change({ search }), TYPING_PAUSE_MS);
  }

  #filterBy(filters: readonly Filter[]): void {
    this.renderRoot.querySelector<HTMLElement>('#filter')?.focus();
    this.#change({ filter: filterParameter(filters) });
  }

  #change(change: Place): void {
    this.scope.go({ ...this.scope.place, ...change });
  }
}
