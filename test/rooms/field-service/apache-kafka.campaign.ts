import { it, onTestFinished } from 'vitest';
import { startGateway } from '../../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../../support/broker-logs.ts';
import { findKafka } from '../../support/java.ts';
import { KafkaProcess } from '../../support/kafka-process.ts';
import { siteOf } from '../hosting/team-site.ts';
import { appOf } from './app.ts';
import { workADay } from './story.ts';

it('the field service works on two gateways in front of Apache Kafka', async () => {
  const kafka = await KafkaProcess.start(await findKafka(), { 'num.partitions': '3' });
  onTestFinished(() => kafka.dispose());
  const options = { app: appOf(), brokers: kafka.bootstrap, logger: quietLogger('gateways') };
  await using first = await startGateway(options);
  await using second = await startGateway(options);
  await using one = await siteOf(first);
  await using other = await siteOf(second);
  await workADay([one.port, other.port]);
});
