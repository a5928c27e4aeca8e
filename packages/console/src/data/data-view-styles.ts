import { css } from 'lit';

export const dataViewStyles = css`
  :host {
    display: flex;
    flex-direction: column;
    gap: 12px;
    min-height: calc(100dvh - 82px);
  }
  .problem {
    margin: 0;
  }
  .room {
    max-width: 44vw;
    margin-left: 6px;
  }
  .name {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .work {
    display: grid;
    flex: 1;
    grid-template-columns: 170px minmax(0, 1fr);
    gap: 12px;
  }
  nav {
    overflow: auto;
    contain: size;
  }
  nav a {
    position: relative;
    display: flex;
    align-items: baseline;
    justify-content: space-between;
    gap: 8px;
    padding: 6px 10px;
    border-radius: var(--radius);
    color: var(--text);
  }
  nav a:focus-visible {
    outline-offset: -2px;
  }
  nav a.nested {
    padding-left: 22px;
  }
  nav a:hover {
    background: var(--sunken);
    text-decoration: none;
  }
  nav a[aria-current] {
    background: var(--accent-soft);
    color: var(--accent);
    font-weight: 560;
  }
  .banner {
    padding: 8px 12px;
    border: 1px solid var(--warn);
    border-radius: 8px;
    background: var(--warn-soft);
    overflow-wrap: anywhere;
  }
  .banner label {
    display: flex;
    align-items: center;
    font-weight: 400;
  }
  .who {
    flex: 1 1 260px;
  }
  .facts {
    gap: 2px 24px;
    margin-top: 4px;
    font-size: var(--small);
  }
  @media (max-width: 700px) {
    :host {
      gap: 8px;
      min-height: calc(100dvh - 70px);
    }
    .work {
      grid-template: auto 1fr / minmax(0, 1fr);
      gap: 8px;
    }
    nav {
      display: flex;
      contain: none;
    }
    nav a.nested {
      padding-left: 10px;
    }
  }
`;
