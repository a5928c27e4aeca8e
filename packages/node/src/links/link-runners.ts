/** Enables a broker to run links: tasks that copy topics from another cluster. */
import type { LinkManagerOptions, LinkRunner } from '@odradek/broker/links';

export const linkRunners = (tokenUrls: readonly string[]): LinkManagerOptions['runners'] => ({
  from: late(() => loadCopying(tokenUrls)),
});

/** The code that copies topics is loaded on first use, so that brokers without links start faster. */
const loadCopying = async (tokenUrls: readonly string[]): Promise<LinkRunner> => {
  const [{ copyingLinks }, { linkSourceOpener }] = await Promise.all([
    import('@odradek/broker/copying-links'),
    import('./open-source.ts'),
  ]);
  return copyingLinks(linkSourceOpener(tokenUrls));
};

const late = (load: () => Promise<LinkRunner>): LinkRunner => ({
  check: async (link) => (await load()).check(link),
  run: async (services, link) => (await load()).run(services, link),
});
