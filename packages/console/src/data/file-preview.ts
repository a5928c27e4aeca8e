/** Shows a file of a row: as a thumbnail in the grid, or large and with a download. It reads the file only while on the screen. */
import { LitElement, css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { messageOf } from '@odradek/client/errors';
import { base } from '../look/base.ts';
import { formatBytes } from '../look/figures.ts';
import { isPicture, isText, readBlob, readPreview } from './file-contents.ts';
import type { FileSource } from './file-contents.ts';

const MIB = 1024 * 1024;
const THUMBNAIL_BYTES_MAX = 2 * MIB;
const PICTURE_BYTES_MAX = 16 * MIB;
const TEXT_BYTES_MAX = 4096;
const DOWNLOAD_BYTES_MAX = 256 * MIB;
/** The browser needs the URL until it has begun to save the file. */
const DOWNLOAD_URL_MS = 10_000;

type Preview =
  | { readonly is: 'none' }
  | { readonly is: 'picture'; readonly url: string }
  | { readonly is: 'text' | 'failed'; readonly text: string };

export class FilePreviewElement extends LitElement {
  static readonly tag = 'odradek-data-file';
  static override properties = {
    source: { attribute: false },
    isLarge: { type: Boolean, attribute: 'large' },
    preview: { state: true },
    download: { state: true },
  };
  static override styles = [
    base,
    css`
      :host {
        display: inline-flex;
        align-items: center;
        gap: 6px;
        margin-right: 6px;
        vertical-align: top;
      }
      :host([large]) {
        display: grid;
        margin: 0 0 6px;
        white-space: normal;
      }
      .frame {
        width: 28px;
        height: 19px;
        overflow: hidden;
        border-radius: 3px;
        background: var(--sunken);
      }
      img {
        display: block;
        width: 100%;
        height: 100%;
        object-fit: cover;
      }
      :host([large]) .frame {
        width: auto;
        height: 120px;
      }
      :host([large]) img {
        object-fit: scale-down;
      }
      pre {
        max-height: 160px;
        margin: 0;
        padding: 6px;
        overflow: auto;
        background: var(--sunken);
        white-space: pre-wrap;
      }
      .hint {
        display: block;
      }
    `,
  ];
  /** The file must stay the same. */
  declare source: FileSource;
  declare isLarge: boolean;
  declare protected preview: Preview;
  declare protected download: AbortController | undefined;
  #reading: AbortController | undefined;
  readonly #observer = new IntersectionObserver((entries) => {
    if (entries.at(-1)!.isIntersecting) void this.#load();
    else if (this.preview.is !== 'text') this.#show({ is: 'none' });
  });

  constructor() {
    super();
    this.preview = { is: 'none' };
  }

  override connectedCallback(): void {
    super.connectedCallback();
    this.#observer.observe(this);
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.#observer.disconnect();
    this.download?.abort();
    this.#show({ is: 'none' });
  }

  get #hasPicture(): boolean {
    const { file } = this.source;
    return isPicture(file) && file.size <= (this.isLarge ? PICTURE_BYTES_MAX : THUMBNAIL_BYTES_MAX);
  }

  #show(preview: Preview): void {
    this.#reading?.abort();
    if (this.preview.is === 'picture') URL.revokeObjectURL(this.preview.url);
    this.preview = preview;
  }

  async #load(): Promise<void> {
    const { source } = this;
    const hasText = this.isLarge && isText(source.file);
    if (this.preview.is === 'text' || !(hasText || this.#hasPicture)) return;
    this.#show({ is: 'none' });
    this.#reading = new AbortController();
    const { signal } = this.#reading;
    try {
      const blob = await readPreview(source, hasText ? TEXT_BYTES_MAX : PICTURE_BYTES_MAX, signal);
      const text = hasText ? (await blob.text()) + (blob.size < source.file.size ? '…' : '') : '';
      if (signal.aborted) return;
      this.#show(
        hasText ? { is: 'text', text } : { is: 'picture', url: URL.createObjectURL(blob) },
      );
    } catch (error) {
      if (!signal.aborted) this.#show({ is: 'failed', text: messageOf(error) });
    }
  }

  override render(): TemplateResult {
    const { preview } = this;
    const { name, type, size } = this.source.file;
    const failure = preview.is === 'failed' ? preview.text : undefined;
    if (!this.isLarge)
      return html`${this.#picture()}<span title=${failure ?? `${type}, ${formatBytes(size)}`}
          >${name}</span
        >`;
    return html`${this.#picture()}
      ${preview.is === 'text' ? html`<pre class="mono" tabindex="0">${preview.text}</pre>` : nothing}
      ${failure && html`<p class="hint">${failure} <button @click=${this.#load}>Try again</button></p>`}
      <div class="bar">
        <span class="grow">${name} <span class="hint">${type}, ${formatBytes(size)}</span></span>
        ${
          size > DOWNLOAD_BYTES_MAX
            ? html`<span class="hint"
                >The console downloads files of up to ${formatBytes(DOWNLOAD_BYTES_MAX)}.</span
              >`
            : html`<button @click=${this.#save}>
                ${this.download ? 'Cancel download' : 'Download'}
              </button>`
        }
      </div>`;
  }

  #picture(): TemplateResult | typeof nothing {
    const { preview } = this;
    if (!this.#hasPicture || preview.is === 'failed') return nothing;
    const onError = (): void =>
      this.#show({ is: 'failed', text: 'The browser cannot show this picture.' });
    return html`<span class="frame"
      >${preview.is === 'picture' ? html`<img src=${preview.url} alt=${this.isLarge ? this.source.file.name : ''} @error=${onError} />` : nothing}</span
    >`;
  }

  async #save(): Promise<void> {
    if (this.download) return this.download.abort();
    this.download = new AbortController();
    const { signal } = this.download;
    try {
      const blob = await readBlob(this.source, DOWNLOAD_BYTES_MAX, signal);
      signal.throwIfAborted();
      const link = document.createElement('a');
      link.href = URL.createObjectURL(blob);
      link.download = this.source.file.name;
      link.click();
      setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_URL_MS);
    } catch (error) {
      if (!signal.aborted) this.source.scope.notify(messageOf(error), 'failed');
    } finally {
      this.download = undefined;
    }
  }
}
