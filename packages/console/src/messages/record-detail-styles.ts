/** The CSS for the view that shows one complete record (record-detail.ts). */
import { css } from 'lit';

export const recordDetailStyles = css`
  :host {
    overflow: auto;
  }
  .body {
    display: grid;
    gap: 14px;
    padding: 12px 16px 18px;
  }
  dl {
    display: grid;
    grid-template-columns: max-content 1fr;
    gap: 3px 14px;
  }
  dt {
    color: var(--text-quiet);
  }
  dd {
    overflow-wrap: anywhere;
    font-variant-numeric: tabular-nums;
  }
  pre {
    margin: 0;
    padding: 10px 12px;
    overflow: auto;
    max-height: 60vh;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--sunken);
    font: var(--small) / 1.5 var(--mono);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    unicode-bidi: plaintext;
  }
  h3 {
    font-size: var(--normal);
  }
  section .bar {
    margin-bottom: 6px;
  }
  select,
  .bar button {
    min-height: 26px;
    padding-block: 1px;
  }
`;
