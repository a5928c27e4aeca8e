/** Defines the CSS for a statechart, a diagram of states and transitions (statechart.ts). */
import { css } from 'lit';

export const statechartStyles = css`
  :host {
    position: relative;
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: 14px;
    align-items: flex-start;
    margin: 0;
    padding: 0;
    list-style: none;
  }
  .chart {
    gap: 26px 24px;
    padding: 22px;
  }
  .state {
    min-width: 0;
    max-width: 100%;
    padding: 9px 13px;
    border: 1.5px solid var(--line);
    border-radius: 10px;
    background: var(--ground);
    color: var(--text-quiet);
    transition:
      background 0.25s,
      border-color 0.25s;
  }
  /* Boxes cover the arrows. */
  .state:not(.compound) {
    position: relative;
    z-index: 1;
  }
  .compound {
    padding: 10px 12px 12px;
    background: none;
  }
  .compound > .name {
    display: block;
    margin-bottom: 8px;
  }
  .final {
    padding: 6px 10px;
    border: 4px double var(--line-strong);
  }
  .name {
    font-weight: 560;
    overflow-wrap: anywhere;
  }
  .first::before {
    content: '';
    display: inline-block;
    width: 7px;
    height: 7px;
    margin: 0 7px 1px 0;
    border-radius: 50%;
    background: currentcolor;
  }
  .active {
    border-color: var(--accent);
    color: var(--text);
  }
  .active:not(.compound) {
    background: var(--accent-strong);
    color: var(--on-accent);
    box-shadow: 0 0 0 4px var(--accent-soft);
  }
  .highlighted {
    border-color: var(--accent);
    color: var(--accent);
  }
  svg {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    fill: none;
    stroke: var(--accent);
    stroke-width: 1.5;
    pointer-events: none;
  }
  svg marker path {
    fill: var(--accent);
    stroke: none;
  }
  .arrow {
    opacity: 0.45;
  }
  .arrow.strong {
    opacity: 1;
    stroke-width: 2.5;
  }
  @media (prefers-reduced-motion: reduce) {
    .state {
      transition: none;
    }
  }
`;
