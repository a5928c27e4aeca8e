/**
 * DescribeLinks, an API of Odradek: returns the links of this broker and their states. A link copies topics between
 * clusters. The response contains the names of a link's settings, but not their values, because the values can contain
 * passwords.
 */
import { ErrorCode, describeLinksRequest, describeLinksResponse } from '@odradek/protocol';
import { handler } from './handler.ts';

export const describeLinks = handler({
  name: 'DescribeLinks',
  request: describeLinksRequest,
  response: describeLinksResponse,
  versions: [0, 0],
  handle({ image, links }, { names }) {
    const found = [...image.links].filter(([name]) => names === null || names.includes(name));
    return {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      links: found.map(([name, link]) => {
        const { state, reason, topics } = links.manager?.describe(name) ?? NOT_RUNNING;
        return {
          name,
          direction: link.direction,
          addresses: link.addresses,
          topicPatterns: link.topics,
          groupPatterns: link.groups,
          settingNames: Object.keys(link.settings),
          state,
          reason: reason ?? null,
          topics: topics.map(({ topic, lag = -1, reason: why = null }) => ({
            name: topic,
            lag,
            reason: why,
          })),
        };
      }),
    };
  },
});

const NOT_RUNNING = {
  state: 'refused',
  reason: 'this broker cannot run links',
  topics: [],
} as const;
