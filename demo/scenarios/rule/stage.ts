// SPDX-License-Identifier: Apache-2.0
// A real node with a queue in PostgreSQL, its consumer, and the monitoring. test/scenario/rules.long.test.ts uses it too.
import pg from 'pg';
import { Alertmanager } from '../../../test/rig/alertmanager.ts';
import { freePort } from '../../../test/rig/control-plane/ports.ts';
import { apply, namespaceObject } from '../../../test/rig/operator/objects.ts';
import { chooseNode } from '../../node-choice.ts';
import { serviceAddress } from '../../observed.ts';
import { type Stage, type StageOptions, setRealStage } from '../../stage.ts';
import { startMonitoring } from './monitoring.ts';
import { NAMESPACE, packImages, WORKLOADS } from './workloads.ts';

const SUPERUSER = 'shop';

const startQueue = async (stage: Stage) => {
  const { waitFor } = stage.cluster;
  const host = await serviceAddress(stage, NAMESPACE, 'postgres');
  const urlOf = (user: string, database = 'orders') =>
    `postgres://${user}@${host}:5432/${database}?sslmode=disable`;
  const connect = async (user: string, database?: string) => {
    const connectionString = urlOf(user, database);
    const client = new pg.Client({ connectionString, connectionTimeoutMillis: 20_000 });
    // Connections are ended on purpose.
    await client.on('error', () => undefined).connect();
    return client;
  };
  const first = await waitFor('PostgreSQL answers', () => connect(SUPERUSER, 'postgres'));
  await first.query('CREATE DATABASE orders');
  await first.end();
  const [admin, producer] = [await connect(SUPERUSER), await connect(SUPERUSER)];
  const sql = async (text: string) => (await admin.query(text)).rows;
  await sql('CREATE USER consumer; CREATE TABLE queue (id serial); GRANT ALL ON queue TO consumer');
  await waitFor('both consumers work', async () => {
    const rows = await sql("SELECT pid FROM pg_stat_activity WHERE query LIKE 'DELETE%'");
    return rows.length === 2;
  });
  const producing = setInterval(() => {
    producer.query('INSERT INTO queue DEFAULT VALUES').catch(() => undefined);
  }, 1_000);
  return { url: urlOf(SUPERUSER), connect, sql, stop: () => clearInterval(producing) };
};

export const setRuleStage = async (options: StageOptions) => {
  await chooseNode('real', options.onProgress);
  options.onProgress("this scenario also needs Debian's PostgreSQL, Prometheus and Alertmanager");
  const started: { stop(): unknown }[] = [];
  const stop = async () => void (await Promise.all(started.map((each) => each.stop())));
  const port = await freePort();
  try {
    const stage = await setRealStage({
      ...options,
      images: [...(options.images ?? []), ...(await packImages())],
      beforeInstall: async (cluster) => {
        await apply(cluster, [namespaceObject(NAMESPACE), ...WORKLOADS]);
        started.push(await Alertmanager.start(`${cluster.hostIp}:${port}`));
        return [
          `alertmanager.url=http://${cluster.hostIp}:${port}`,
          'prometheus.interval=5s',
          ...((await options.beforeInstall?.(cluster)) ?? []),
        ];
      },
    });
    started.push(stage);
    const database = await startQueue(stage);
    started.push(database);
    const { cluster } = stage;
    const prometheus = await startMonitoring(cluster, database.url, `${cluster.hostIp}:${port}`);
    started.push(prometheus);
    return { ...stage, database, prometheus, stop };
  } catch (error) {
    await stop();
    throw error;
  }
};

export type RuleStage = Awaited<ReturnType<typeof setRuleStage>>;
