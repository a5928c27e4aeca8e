import { consumerGroupHeartbeat } from './68-consumer-group-heartbeat.ts';
import { consumerGroupDescribe } from './69-consumer-group-describe.ts';

export const consumerGroupsHandlers = [consumerGroupHeartbeat, consumerGroupDescribe] as const;
