/**
 * The controls above the console's list of records. The user can choose a partition and a position in the topic, set
 * filters, or watch new records as they arrive (live mode). The user's choices are stored in the page's URL.
 */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { filterFields } from './record-query.ts';

type Query = Readonly<Record<string, string>>;
export type Change = Readonly<Record<string, string | undefined>>;

export const messageToolsStyles = css`
  .tools {
    margin-bottom: 10px;
  }
  .tools input[type='number'] {
    width: 118px;
  }
  .tools input[type='datetime-local'] {
    width: 200px;
  }
  .filters {
    display: grid;
    grid-template-columns: repeat(4, minmax(0, 1fr));
    gap: 8px;
    margin-bottom: 10px;
  }
  .filters input {
    width: 100%;
  }
  .live::before {
    content: '';
    width: 8px;
    height: 8px;
    border-radius: 50%;
    background: var(--line-strong);
  }
  .live[aria-pressed='true']::before {
    background: var(--bad);
  }
  @media (max-width: 700px) {
    .filters {
      grid-template-columns: repeat(2, minmax(0, 1fr));
    }
    .tools input[type='number'] {
      width: 92px;
    }
    .tools input[type='datetime-local'] {
      width: 172px;
    }
  }
`;

const names: Readonly<Record<(typeof filterFields)[number], readonly [string, string]>> = {
  value: ['Value has', 'text or /pattern/'],
  key: ['Key has', 'text or /pattern/'],
  header: ['Header', 'name or name=value'],
  where: ['JSON', 'user.id=5, total>=10'],
};

export interface MessageTools {
  readonly query: Query;
  readonly partitionCount: number;
  readonly areFiltersShown: boolean;
  readonly go: (change: Change) => void;
  readonly showFilters: () => void;
  readonly send: () => void;
}

export const messageTools = (tools: MessageTools): TemplateResult => {
  const { query, areFiltersShown, go } = tools;
  const isLive = query['live'] !== undefined;
  return html`<div class="bar tools">
      <button
        class="live"
        aria-pressed=${isLive ? 'true' : 'false'}
        @click=${() =>
          go({
            live: isLive ? undefined : 'on',
            offset: undefined,
            time: undefined,
            record: undefined,
          })}
      >
        Live
      </button>
      ${partitionChoice(tools)} ${isLive ? nothing : positionControls(tools)}
      <button aria-pressed=${areFiltersShown ? 'true' : 'false'} @click=${tools.showFilters}>
        Filter
      </button>
      <span class="grow"></span>
      <button class="primary" @click=${tools.send}>Send a record</button>
    </div>
    ${
      areFiltersShown
        ? html`<div class="filters" role="search">
            ${filterFields.map(
              (field) =>
                html`<label>
                  <span class="hint">${names[field][0]}</span>
                  <input
                    type="search"
                    ?data-search=${field === 'value'}
                    spellcheck="false"
                    placeholder=${names[field][1]}
                    .value=${query[field] ?? ''}
                    @change=${(event: Event) => go({ [field]: valueOf(event) })}
                  />
                </label>`,
            )}
          </div>`
        : nothing
    }`;
};

const partitionChoice = ({ query, partitionCount, go }: MessageTools): TemplateResult =>
  html`<select
    aria-label="Partition"
    @change=${(event: Event) => go({ partition: valueOf(event), record: undefined })}
  >
    <option value="">All partitions</option>
    ${Array.from(
      { length: partitionCount },
      (_, partition) =>
        html`<option value=${partition} ?selected=${query['partition'] === String(partition)}>
          Partition ${partition}
        </option>`,
    )}
  </select>`;

const positionControls = ({ query, go }: MessageTools): TemplateResult =>
  html`<select aria-label="Order" @change=${(event: Event) => go({ order: valueOf(event) })}>
      <option value="" ?selected=${query['order'] !== 'oldest'}>Newest first</option>
      <option value="oldest" ?selected=${query['order'] === 'oldest'}>Oldest first</option>
    </select>
    <input
      type="number"
      min="0"
      placeholder="At offset"
      aria-label="At offset"
      .value=${query['offset'] ?? ''}
      @change=${(event: Event) => go({ offset: valueOf(event), time: undefined })}
    />
    <input
      type="datetime-local"
      step="1"
      aria-label="At time"
      .value=${query['time'] ?? ''}
      @change=${(event: Event) => go({ time: valueOf(event), offset: undefined })}
    />`;

const valueOf = (event: Event): string => (event.target as HTMLInputElement).value;
