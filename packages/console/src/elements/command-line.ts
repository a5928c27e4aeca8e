/** A UI element that shows a shell command. The element has a button that copies the command to the clipboard. */
import { LitElement, css, html } from 'lit';
import type { TemplateResult } from 'lit';
import { base } from '../look/base.ts';

const COPIED_MS = 1500;

export class CommandLineElement extends LitElement {
  static readonly tag = 'odradek-command-line';
  static override properties = { line: {}, isCopied: { state: true } };
  static override styles = [
    base,
    css`
      div {
        display: flex;
        align-items: center;
        gap: 8px;
        padding: 4px 4px 4px 12px;
        border: 1px solid var(--line);
        border-radius: var(--radius);
        background: var(--sunken);
      }
      code {
        flex: 1;
        overflow-x: auto;
        font-family: var(--mono);
        font-size: var(--small);
        text-align: left;
        white-space: pre;
      }
    `,
  ];
  declare line: string;
  declare isCopied: boolean;

  constructor() {
    super();
    this.line = '';
    this.isCopied = false;
  }

  override render(): TemplateResult {
    return html`<div>
      <code tabindex="0">${this.line}</code>
      <button class="quiet" @click=${this.#copy}>${this.isCopied ? 'Copied' : 'Copy'}</button>
    </div>`;
  }

  async #copy(): Promise<void> {
    await navigator.clipboard.writeText(this.line);
    this.isCopied = true;
    setTimeout(() => (this.isCopied = false), COPIED_MS);
  }
}
