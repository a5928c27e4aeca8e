import type { PartDeclaration } from '../../lifecycle/part.ts';

/** Links, which copy topics from another cluster. */
export const links: PartDeclaration = {
  name: 'links',
  apis: [
    [20107, 0, 0], // AlterLink
    [20108, 0, 0], // DescribeLinks
  ],
  needs: ['security', 'transactions'],
  isWanted: ({ image }) => image.links.size > 0,
  load: async () => (await import('./index.ts')).linksPart,
};
