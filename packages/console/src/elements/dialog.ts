/**
 * A modal dialog with a heading. The browser keeps the focus inside the open dialog. When the dialog closes, the focus
 * returns to the element that had it before. After closing, the dialog fires the event "closed".
 */
import { css, html } from 'lit';
import type { TemplateResult } from 'lit';
import { base } from '../look/base.ts';
import { LitElement } from 'lit';

export class DialogElement extends LitElement {
  static readonly tag = 'odradek-dialog';
  static override properties = { heading: {} };
  static override styles = [
    base,
    css`
      dialog {
        width: min(var(--dialog-width, 520px), calc(100vw - 24px));
        max-height: calc(100vh - 24px);
        padding: 0;
        border: 1px solid var(--line);
        border-radius: 10px;
        background: var(--raised);
        color: var(--text);
        box-shadow: var(--shadow);
      }
      dialog::backdrop {
        background: rgb(10 14 22 / 45%);
      }
      header {
        display: flex;
        align-items: center;
        justify-content: space-between;
        padding: 14px 18px 0;
      }
      .body {
        padding: 14px 18px 18px;
      }
    `,
  ];
  declare heading: string;
  /** If true, neither a stray click beside the dialog nor a single Escape closes it. */
  hasInput = false;

  constructor() {
    super();
    this.heading = '';
  }

  override firstUpdated(): void {
    this.#dialog.showModal();
  }

  close(): void {
    this.#dialog.close();
  }

  get #dialog(): HTMLDialogElement {
    return this.renderRoot.querySelector('dialog')!;
  }

  override render(): TemplateResult {
    return html`
      <dialog
        aria-labelledby="heading"
        @close=${() => this.dispatchEvent(new Event('closed'))}
        @cancel=${(event: Event) => this.hasInput && event.preventDefault()}
        @click=${(event: Event) => event.target === event.currentTarget && !this.hasInput && this.close()}
      >
        <header>
          <h2 id="heading">${this.heading}</h2>
          <button class="quiet" aria-label="Close" @click=${() => this.close()}>✕</button>
        </header>
        <div class="body"><slot></slot></div>
      </dialog>
    `;
  }
}
