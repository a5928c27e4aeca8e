/**
 * Renders the notices that a view of the console shows when there is no data, while data is loading, or after an error.
 */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';

export const noticeStyles = css`
  .notice {
    display: grid;
    /* Lets a long command scroll inside its frame. */
    grid-template-columns: minmax(0, 1fr);
    gap: 10px;
    justify-items: center;
    max-width: 560px;
    margin: 0 auto;
    padding: 44px 20px;
    text-align: center;
  }
  .notice odradek-command-line {
    width: 100%;
  }
  .problem {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 10px;
    margin-bottom: var(--gap);
    padding: 9px 12px;
    border: 1px solid var(--bad);
    border-radius: var(--radius);
    background: var(--bad-soft);
    overflow-wrap: anywhere;
  }
  .problem span {
    flex: 1 1 200px;
  }
`;

export interface EmptyState {
  readonly heading: string;
  readonly text?: string;
  /** Commands for a terminal. */
  readonly lines?: readonly string[];
  readonly action?: TemplateResult;
}

/** Elements that show `lines` need `CommandLineElement` in their `uses`. */
export const emptyState = ({ heading, text, lines = [], action }: EmptyState): TemplateResult =>
  html`<div class="notice">
    <h2>${heading}</h2>
    ${text === undefined ? nothing : html`<p class="quiet-text">${text}</p>`}
    ${lines.map((line) => html`<odradek-command-line .line=${line}></odradek-command-line>`)}
    ${action ?? nothing}
  </div>`;

export const waiting = (what: string): TemplateResult =>
  html`<div class="notice quiet-text" role="status">${what}</div>`;

/** Shows the message of an error. The client's messages explain what to do. */
export const problem = (
  error: Error | undefined,
  retry?: () => void,
): TemplateResult | typeof nothing =>
  error === undefined
    ? nothing
    : html`<div class="problem" role="alert">
        <span>${error.message}</span>
        ${retry === undefined ? nothing : html`<button @click=${retry}>Try again</button>`}
      </div>`;
