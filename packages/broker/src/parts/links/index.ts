import type { Part } from '../../lifecycle/part.ts';
import { linksHandlers } from './handlers/index.ts';
import { LinkManager } from './link-manager.ts';
import type { LinkServices, Links } from './services.ts';

export const linksPart: Part<LinkServices, Links> = {
  handlers: linksHandlers,
  start(services, { linkRunners: runners }) {
    let manager: LinkManager | undefined;
    return {
      services: { links: { manager: undefined } },
      serve() {
        if (runners !== undefined && services.cluster === undefined)
          manager = new LinkManager({ services, runners });
      },
      metrics: () => manager?.metrics() ?? [],
      stop: () => manager?.stop(),
    };
  },
};
