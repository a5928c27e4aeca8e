/** Drives examples/team-chat on two gateways behind nginx, in front of Apache Kafka, and kills each of them. */
import { beforeAll, describe, expect, it } from 'vitest';
import { findKafka } from '../../support/java.ts';
import { KafkaProcess } from '../../support/kafka-process.ts';
import { startNginx } from '../../support/nginx.ts';
import { tabBrowsers } from '../../support/tab-browsers.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { ChatServer, buildChat } from './chat-server.ts';
import { shows, signIn, writeWhileServersAreKilled } from './stories.ts';

beforeAll(buildChat);

describe.each(tabBrowsers)('the team chat in $name', ({ start }) => {
  it("works on two gateways in front of Apache Kafka, and with Kafka's own tools", async () => {
    const tools = await findKafka();
    const kafka = await KafkaProcess.start(tools, { 'num.partitions': '3' });
    try {
      await using first = await ChatServer.create({ KAFKA: kafka.bootstrap });
      await using second = await ChatServer.create({ KAFKA: kafka.bootstrap });
      await Promise.all([first.start(), second.start()]);
      await using nginx = await startNginx([first.port, second.port]);
      await using profile = await temporaryFolder();
      await using browser = await start(profile.path);
      const [ada, bob] = await signIn(browser, nginx.port);
      const restartedKafka = {
        kill: () => kafka.kill().then(() => kafka.start()),
        start: () => Promise.resolve(),
      };
      await writeWhileServersAreKilled([ada, bob], [first, second, restartedKafka]);

      const target = ['--bootstrap-server', kafka.bootstrap, '--topic', 'messages'];
      const input = 'odradek.author:robot\tteam/random\t{"text":"the build is green"}\n';
      const reader = ['parse.key=true', 'parse.headers=true'].flatMap((property) => [
        '--reader-property',
        property,
      ]);
      await tools.run('org.apache.kafka.tools.ConsoleProducer', [...target, ...reader], { input });
      await bob.opens('Random');
      await shows(bob, { messages: ['robot the build is green'] });

      const formatter = ['print.key=true', 'print.headers=true'].flatMap((property) => [
        '--formatter-property',
        property,
      ]);
      const all = [...target, ...formatter, '--from-beginning', '--timeout-ms', '15000'];
      const lines = (await tools.run('org.apache.kafka.tools.consumer.ConsoleConsumer', all)).stdout
        .toString()
        .trim()
        .split('\n');
      const ofPages = lines.filter((line) =>
        /^odradek\.author:(ada|bob),\S+\tteam\/general\t\{"text":"[ab]\d+"\}$/.test(line),
      );
      expect([ofPages.length, lines.length]).toEqual([36, 37]);
    } finally {
      await kafka.dispose();
    }
  });
});
