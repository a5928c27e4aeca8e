import type { PartDeclaration } from '../../lifecycle/part.ts';

/** Quotas for users and client ids. */
export const quotas: PartDeclaration = {
  name: 'quotas',
  apis: [
    [48, 0, 1], // DescribeClientQuotas
    [49, 0, 1], // AlterClientQuotas
  ],
  isGuard: true,
  isWanted: ({ image }) => image.quotas.hasClientQuotas,
  load: async () => (await import('./index.ts')).quotasPart,
};
