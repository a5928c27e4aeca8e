/** The CSS styles for message-browser.ts, which shows the records of a topic in Odradek's web console. */
import { css } from 'lit';

export const messageBrowserStyles = css`
  :host {
    display: flex;
    flex-direction: column;
    height: calc(100dvh - 46px - 36px);
    min-height: 420px;
  }
  .panes {
    display: grid;
    flex: 1;
    grid-template-columns: minmax(0, 1fr);
    min-height: 0;
    overflow: hidden;
  }
  .panes.two {
    grid-template-columns: minmax(0, 1fr) minmax(340px, 38%);
  }
  odradek-record-detail {
    border-left: 1px solid var(--line);
  }
  @media (max-width: 900px) {
    .panes.two {
      grid-template-columns: minmax(0, 1fr);
    }
    .panes.two odradek-record-list {
      display: none;
    }
    odradek-record-detail {
      border-left: 0;
    }
  }
`;
