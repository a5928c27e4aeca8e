/** Renders the heading of each console page about a topic: the topic's name and the navigation links. */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { View } from '../shell/view.ts';
import { formatRoute } from '../routing/route.ts';

export const topicHeaderStyles = css`
  .topic-header {
    display: flex;
    flex-wrap: wrap;
    align-items: end;
    gap: 4px 16px;
    margin-bottom: 14px;
    border-bottom: 1px solid var(--line);
  }
  .topic-header h1 {
    padding: 0 0 8px;
  }
  .topic-header nav {
    display: flex;
    gap: 4px;
    margin-bottom: -1px;
  }
  .topic-header nav a {
    padding: 5px 9px 9px;
    border-bottom: 2px solid transparent;
    color: var(--text-quiet);
    font-weight: 540;
  }
  .topic-header nav a:hover {
    color: var(--text);
    text-decoration: none;
  }
  .topic-header nav a[aria-current] {
    border-color: var(--accent);
    color: var(--text);
  }
`;

const pages = [
  { part: 'messages', title: 'Messages' },
  { part: undefined, title: 'Partitions' },
  { part: 'configuration', title: 'Configuration' },
] as const;

export const topicHeader = ({ context, route }: View): TemplateResult => {
  const [, topic = '', here] = route.path;
  return html`<div class="topic-header">
    <h1>${topic}</h1>
    <nav aria-label="About this topic">
      ${pages.map(
        ({ part, title }) =>
          html`<a
            href=${context.hrefOf(formatRoute(['topics', topic, ...(part === undefined ? [] : [part])]))}
            aria-current=${part === here ? 'page' : nothing}
            >${title}</a
          >`,
      )}
    </nav>
  </div>`;
};
