/**
 * DescribeLinks: returns the links known to this broker and the state of each. A link copies topics from one cluster to
 * another. This API is specific to Odradek.
 */
import { ErrorCode, describeLinksRequest, describeLinksResponse } from '@odradek/protocol';
import { handler } from '../services.ts';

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
          // The values of the settings are left out, because they can contain passwords.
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
