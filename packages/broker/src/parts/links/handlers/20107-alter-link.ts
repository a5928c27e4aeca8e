/**
 * AlterLink, an API of Odradek: creates, promotes and deletes links. A link copies topics between clusters. Promoting a
 * link turns the copies into ordinary topics, to which clients can write. The settings of a link can contain passwords,
 * so the values of settings never appear in error messages.
 */
import {
  ErrorCode,
  LinkAction,
  alterLinkRequest,
  alterLinkResponse,
  type AlterLinkRequest,
} from '@odradek/protocol';
import { refuse, type Decision } from '../../../controller/outcome.ts';
import type { LinkNode } from '../../../metadata/nodes.ts';
import { isHost } from '../../../security/host.ts';
import { handler, type LinkService } from '../services.ts';

const NAME = /^[a-zA-Z0-9._-]{1,100}$/;
const ADDRESS = /^(\[.*\]|[^:]+):(\d{1,5})$/;
const PATTERN = /^[a-zA-Z0-9._*-]{1,249}$/;
const PORT_MAX = 65_535;
/** The maximum length of each list in the description of a link. */
const ITEMS_MAX = 1_000;
/** Certificates are the longest settings. */
const SETTINGS_LENGTH_MAX = 256 * 1024;

export const alterLink = handler({
  name: 'AlterLink',
  request: alterLinkRequest,
  response: alterLinkResponse,
  versions: [0, 0],
  notes:
    'Creates, promotes or deletes a link. Promoting ends the copying and makes the copied topics writable. Links need a standalone broker in Node: brokers of a cluster and brokers in a browser cannot run them yet.',
  async handle({ links, access }, request, context) {
    const done = !access.mayReachOut(context)
      ? REMOTE
      : links.manager === undefined
        ? NO_LINKS
        : await alter(links.manager, request);
    return {
      errorCode: done.ok ? ErrorCode.NONE : done.errorCode,
      errorMessage: done.ok ? null : done.message,
    };
  },
});

const alter = async (links: LinkService, request: AlterLinkRequest): Promise<Decision<null>> => {
  const { name, action, isForced } = request;
  switch (action) {
    case LinkAction.create: {
      const problem = problemIn(request);
      return problem === undefined ? links.create(name, linkOf(request)) : invalid(problem);
    }
    case LinkAction.promote:
      return links.promote(name, isForced);
    case LinkAction.delete:
      return links.delete(name);
    default:
      return invalid(`there is no action ${action}`);
  }
};

const linkOf = ({
  direction,
  addresses,
  topics,
  groups,
  settings,
}: AlterLinkRequest): LinkNode => ({
  direction: direction as LinkNode['direction'],
  addresses,
  topics,
  groups,
  settings: Object.fromEntries(settings.map((it) => [it.name, it.value])),
});

const problemIn = (request: AlterLinkRequest): string | undefined => {
  const { name, direction, addresses, topics, groups, settings } = request;
  if (!NAME.test(name)) return 'the name of a link has 1 to 100 letters, digits, ".", "_" and "-"';
  if (direction !== 'from' && direction !== 'to') return 'the direction of a link is from or to';
  if (addresses.length === 0) return 'the link needs an address of the other cluster';
  if (topics.length === 0) return 'the link needs topics';
  if ([addresses, topics, groups, settings].some((it) => it.length > ITEMS_MAX))
    return `each list of a link has at most ${ITEMS_MAX} items`;
  const address = addresses.find((it) => !isAddress(it));
  if (address !== undefined) return `"${address}" is not an address: use host:port`;
  const pattern = topics.find((it) => !PATTERN.test(it));
  if (pattern !== undefined)
    return `"${pattern}" is not a topic: use a name, in which * stands for any characters`;
  if (groups.includes('')) return 'a group has a name, in which * stands for any characters';
  const length = settings.reduce((sum, it) => sum + it.name.length + it.value.length, 0);
  return length > SETTINGS_LENGTH_MAX
    ? `the settings have more than ${SETTINGS_LENGTH_MAX} characters`
    : undefined;
};

const isAddress = (text: string): boolean => {
  const [, host = '', port = ''] = ADDRESS.exec(text) ?? [];
  return isHost(host) && Number(port) > 0 && Number(port) <= PORT_MAX;
};

const invalid = (message: string): Decision<never> => refuse(ErrorCode.INVALID_REQUEST, message);

const NO_LINKS = invalid(
  'this broker cannot run links: it needs to be a single broker in Node, not a member of a cluster',
);

const REMOTE = refuse(
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  'links can only be changed from the machine of the broker, or by a super user: set authorizer.class.name, or run the command there',
);
