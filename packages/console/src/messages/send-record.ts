/**
 * Shows a dialog in which the user writes and sends a new record. The user can also edit a copy of an existing record,
 * and send this copy. The dialog fires the events "sent" and "closed".
 */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { ReadRecord } from '@odradek/client';
import { DialogElement } from '../elements/dialog.ts';
import { noticeStyles, problem } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatBytes, formatCount } from '../look/figures.ts';
import { View } from '../shell/view.ts';
import { asText } from './decoding.ts';
import { headersOf, linesOf } from './header-lines.ts';
import { EDITED, shownHeaders } from './shown-parts.ts';

export interface SentDetail {
  readonly partition: number;
  readonly offset: number;
}

export class SendRecordElement extends View {
  static readonly tag = 'odradek-send-record';
  static readonly uses = [DialogElement];
  static override styles = [
    base,
    noticeStyles,
    css`
      form {
        display: grid;
        gap: 14px;
      }
      .two {
        display: grid;
        grid-template-columns: 2fr 1fr;
        gap: 12px;
      }
      .check {
        display: flex;
        align-items: center;
        gap: 7px;
      }
    `,
  ];
  topic = '';
  /** The record to send again. */
  original: ReadRecord | undefined;
  #error: Error | undefined;
  #isBusy = false;
  #isNull: boolean | undefined;

  override render(): TemplateResult {
    const { original } = this;
    const isNull = this.#isNull ?? (original !== undefined && original.value === null);
    return html`<odradek-dialog
      heading=${original === undefined ? 'Send a record' : 'Send this record again'}
      @closed=${this.#closed}
    >
      <form @submit=${this.#submitted}>
        ${problem(this.#error)}
        <div class="two">
          ${this.#text('key', 'Key', original?.key, 1)}
          <label>
            Partition
            <input name="partition" type="number" min="0" placeholder="by key" />
          </label>
        </div>
        ${isNull ? nothing : this.#text('value', 'Value', original?.value, 6)}
        <label class="check">
          <input type="checkbox" .checked=${isNull} @change=${this.#nullChanged} />
          No value (null): deletes the key in a compacted topic
        </label>
        ${this.#headers(original?.headers ?? [])}
        <div class="bar">
          <span class="grow"></span>
          <button type="button" @click=${() => this.#dialog.close()}>Cancel</button>
          <button class="primary" ?disabled=${this.#isBusy}>Send</button>
        </div>
      </form>
    </odradek-dialog>`;
  }

  #headers(headers: ReadRecord['headers']): TemplateResult {
    if (shownHeaders(headers, EDITED).isCut)
      return html`<div>
        <strong>Headers</strong>
        <p class="hint">Too large to edit, sent unchanged</p>
      </div>`;
    return html`<label>
      Headers
      <textarea
        name="headers"
        rows="2"
        spellcheck="false"
        placeholder="trace=42"
        .value=${linesOf(headers)}
      ></textarea>
      <span class="hint">One per line: name=value. Without "=", the value is null.</span>
    </label>`;
  }

  /** Binary data is sent unchanged, because a text field would change it. So is text that would block the page. */
  #text(
    name: 'key' | 'value',
    title: string,
    bytes: Uint8Array | null | undefined,
    rows: number,
  ): TemplateResult {
    const isLarge = (bytes?.length ?? 0) > EDITED.bytes;
    const text = isLarge ? undefined : bytes ? asText(bytes) : '';
    return text === undefined
      ? html`<div>
          <strong>${title}</strong>
          <p class="hint">
            ${formatBytes(bytes!.length)} ${isLarge ? 'are too large to edit' : 'of binary data'},
            sent unchanged
          </p>
        </div>`
      : html`<label>
          ${title}
          <textarea
            name=${name}
            rows=${rows}
            spellcheck="false"
            ?autofocus=${name === 'value'}
            .value=${text}
          ></textarea>
        </label>`;
  }

  get #dialog(): DialogElement {
    return this.renderRoot.querySelector<DialogElement>(DialogElement.tag)!;
  }

  #nullChanged(event: Event): void {
    this.#isNull = (event.target as HTMLInputElement).checked;
    this.requestUpdate();
  }

  async #submitted(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    this.#show(true);
    try {
      const partition = String(fields.get('partition') ?? '');
      const { original } = this;
      const isNull = this.#isNull ?? (original !== undefined && original.value === null);
      const [edited, headers] = [fields.get('headers'), original?.headers ?? []];
      const sent = await this.context.bus.producer.send(this.topic, {
        // An empty field means no key. Records without a key are distributed over the partitions.
        key: bytesOf(fields.get('key'), original?.key, null),
        value: isNull ? null : bytesOf(fields.get('value'), original?.value, new Uint8Array(0)),
        headers: edited === null ? headers : headersOf(String(edited), headers),
        ...(partition !== '' && { partition: Number(partition) }),
      });
      const { partition: to, offset } = sent;
      this.context.notify(`Sent to partition ${to}, offset ${formatCount(offset)}`);
      this.dispatchEvent(
        new CustomEvent<SentDetail>('sent', { detail: { partition: to, offset } }),
      );
      this.#dialog.close();
    } catch (error) {
      this.#show(false, error as Error);
    }
  }

  #show(isBusy: boolean, error?: Error): void {
    this.#isBusy = isBusy;
    this.#error = error;
    this.requestUpdate();
  }

  #closed(): void {
    this.dispatchEvent(new Event('closed'));
  }
}

const encoder = new TextEncoder();

/** An unchanged field is sent with its original bytes, because text fields remove carriage returns. */
const bytesOf = (
  field: FormDataEntryValue | null,
  original: Uint8Array | null | undefined,
  whenEmpty: Uint8Array | null,
): Uint8Array | null => {
  if (field === null) return original ?? whenEmpty;
  const before = original ? asText(original)?.replaceAll(/\r\n?/g, '\n') : undefined;
  if (field === before) return original!;
  return field === '' ? whenEmpty : encoder.encode(String(field));
};
