/** Shows the most important statistics of a console page in a large font. */
import { css, html } from 'lit';
import type { TemplateResult } from 'lit';

export const figureListStyles = css`
  .figure-list {
    display: flex;
    flex: 1 1 300px;
    flex-wrap: wrap;
    gap: 6px 28px;
  }
  .figure-list div {
    display: grid;
  }
  .figure-list dt {
    color: var(--text-quiet);
    font-size: var(--small);
  }
  .figure-list dd {
    font-size: 17px;
    font-weight: 620;
    font-variant-numeric: tabular-nums;
    overflow-wrap: anywhere;
  }
`;

export const figureList = (figures: readonly (readonly [string, unknown])[]): TemplateResult =>
  html`<dl class="figure-list">
    ${figures.map(
      ([name, value]) =>
        html`<div>
          <dt>${name}</dt>
          <dd>${value}</dd>
        </div>`,
    )}
  </dl>`;
