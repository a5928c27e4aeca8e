/**
 * A console view that shows one complete record: partition, offset, timestamp, headers, key and value. Fires the
 * event "closed" when the user closes the view, and "resend" when the user wants to send the record again.
 */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { readRanges } from '@odradek/client';
import type { Bus, ReadRecord } from '@odradek/client';
import { noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatBytes, formatCount, formatTime } from '../look/figures.ts';
import { Loaded } from '../shell/loaded.ts';
import { View } from '../shell/view.ts';
import { asLine, decode, formats } from './decoding.ts';
import type { Format } from './decoding.ts';
import { recordDetailStyles } from './record-detail-styles.ts';

export interface RecordPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

const COPIED_MS = 1500;
/** Larger keys and values are shown completely only on request, because much text makes the page slow. */
const SHOWN_BYTES_MAX = 64 * 1024;
/** A small limit is enough, because the broker always returns at least the whole batch with the record. */
const FETCH_BYTES = 1024;

export class RecordDetailElement extends View {
  static readonly tag = 'odradek-record-detail';
  static override styles = [base, noticeStyles, recordDetailStyles];
  #position: RecordPosition | undefined;
  readonly #record = new Loaded(this, () => this.#read());
  readonly #formats: { key: Format; value: Format } = { key: 'auto', value: 'auto' };
  readonly #whole = new Set<string>();
  #copied: string | undefined;

  get position(): RecordPosition | undefined {
    return this.#position;
  }

  set position(position: RecordPosition | undefined) {
    const { topic, partition, offset } = this.#position ?? {};
    if (
      position?.topic === topic &&
      position?.partition === partition &&
      position?.offset === offset
    )
      return;
    this.#position = position;
    this.#whole.clear();
    this.#record.restart();
  }

  async #read(): Promise<ReadRecord | undefined> {
    return this.#position && readRecord(this.context.bus, this.#position);
  }

  override render(): TemplateResult {
    const { value: record, error } = this.#record;
    const { partition, offset } = this.#position ?? {};
    return html`<div class="body">
      <div class="bar">
        <h2 class="grow">Offset ${formatCount(offset ?? 0)} of partition ${partition}</h2>
        <button class="quiet" aria-label="Close the record" @click=${this.#close}>✕</button>
      </div>
      ${problem(error, () => void this.#record.refresh())}
      ${
        record === undefined
          ? error === undefined
            ? waiting('Reading the record…')
            : nothing
          : this.#facts(record)
      }
    </div>`;
  }

  #facts(record: ReadRecord): TemplateResult {
    return html`
      <dl>
        <dt>Time</dt>
        <dd>${formatTime(record.timestampMs)}</dd>
        <dt>Timestamp</dt>
        <dd>${record.timestampMs}</dd>
        <dt>Leader epoch</dt>
        <dd>${record.leaderEpoch}</dd>
      </dl>
      ${
        record.headers.length === 0
          ? nothing
          : html`<section>
              <h3>Headers</h3>
              <dl class="mono">
                ${record.headers.map(
                  ({ key, value }) =>
                    html`<dt>${key}</dt>
                      <dd>${value === null ? 'null' : asLine(value, false)}</dd>`,
                )}
              </dl>
            </section>`
      }
      ${this.#bytes('key', 'Key', record.key)} ${this.#bytes('value', 'Value', record.value)}
      <div class="bar">
        <button
          @click=${() => this.dispatchEvent(new CustomEvent<ReadRecord>('resend', { detail: record }))}
        >
          Send again…
        </button>
      </div>
    `;
  }

  #bytes(part: 'key' | 'value', title: string, bytes: Uint8Array | null): TemplateResult {
    if (bytes === null)
      return html`<section>
        <h3>${title} <span class="badge">null</span></h3>
      </section>`;
    const isCut = bytes.length > SHOWN_BYTES_MAX && !this.#whole.has(part);
    const shown = decode(isCut ? bytes.subarray(0, SHOWN_BYTES_MAX) : bytes, this.#formats[part]);
    return html`<section>
      <div class="bar">
        <h3>${title}</h3>
        <span class="hint">${formatBytes(bytes.length)}</span>
        <span class="grow"></span>
        <select
          aria-label="Show the ${part} as"
          @change=${(event: Event) => this.#show(part, (event.target as HTMLSelectElement).value)}
        >
          ${formats.map(
            (format) =>
              html`<option value=${format} ?selected=${format === this.#formats[part]}>
                ${format === 'auto' ? `auto: ${shown.format}` : format}
              </option>`,
          )}
        </select>
        <button @click=${() => void this.#copy(part, bytes)}>
          ${this.#copied === part ? 'Copied' : 'Copy'}
        </button>
      </div>
      ${shown.warning === undefined ? nothing : html`<p class="hint">${shown.warning}</p>`}
      <pre tabindex="0" aria-label=${title}>${shown.text}</pre>
      ${
        isCut
          ? html`<button @click=${() => this.#showWhole(part)}>
              Show all ${formatBytes(bytes.length)}
            </button>`
          : nothing
      }
    </section>`;
  }

  #show(part: 'key' | 'value', format: string): void {
    this.#formats[part] = format as Format;
    this.requestUpdate();
  }

  #showWhole(part: string): void {
    this.#whole.add(part);
    this.requestUpdate();
  }

  async #copy(part: 'key' | 'value', bytes: Uint8Array): Promise<void> {
    await navigator.clipboard.writeText(decode(bytes, this.#formats[part]).text);
    this.#copied = part;
    this.requestUpdate();
    setTimeout(() => {
      this.#copied = undefined;
      this.requestUpdate();
    }, COPIED_MS);
  }

  #close(): void {
    this.dispatchEvent(new Event('closed'));
  }
}

const readRecord = async (
  bus: Bus,
  { topic, partition, offset }: RecordPosition,
): Promise<ReadRecord> => {
  const ranges = [{ partition, from: offset, until: offset + 1 }];
  for await (const records of readRanges(bus.cluster, {
    topic,
    ranges,
    partitionMaxBytes: FETCH_BYTES,
  }))
    for (const record of records) if (record.offset === offset) return record;
  throw new Error('This record is no longer in the log. Retention or compaction has removed it.');
};
