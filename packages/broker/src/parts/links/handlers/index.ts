import { alterLink } from './20107-alter-link.ts';
import { describeLinks } from './20108-describe-links.ts';

export const linksHandlers = [alterLink, describeLinks] as const;
