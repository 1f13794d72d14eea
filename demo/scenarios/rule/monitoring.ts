// SPDX-License-Identifier: Apache-2.0
// What a team has before Homeostat: PostgreSQL's exporter, and Prometheus with two alerts.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createComponent } from '../../../test/rig/control-plane/component.ts';
import { freePort } from '../../../test/rig/control-plane/ports.ts';
import { startPrometheus } from '../../../test/rig/prometheus.ts';
import { debianProgram } from '../../../test/rig/toolchain/debian.ts';
import type { Stage } from '../../stage.ts';
import { NAMESPACE } from './workloads.ts';

export const RUNBOOK_URL = 'https://wiki.example.com/consumer-stuck';
export const BACKLOG = 'SELECT count(*)::int AS messages FROM queue';

const EXPORTER = 'prometheus-postgres-exporter';
const QUERIES = {
  queue: { query: BACKLOG, master: true, metrics: [{ messages: { usage: 'GAUGE' } }] },
};
const RULES = [
  {
    alert: 'ConsumerStuck',
    expr: 'max(queue_messages) > 15',
    labels: { namespace: NAMESPACE, deployment: 'consumer' },
    annotations: { summary: '{{ $value }} messages are waiting', runbook_url: RUNBOOK_URL },
  },
  {
    alert: 'PostgresTooManyConnections',
    expr: 'sum(pg_stat_database_numbackends) > 0.7 * max(pg_settings_max_connections)',
    for: '15s',
    labels: { namespace: NAMESPACE, statefulset: 'postgres' },
  },
];

/** The exporter ends with the cluster. */
export const startMonitoring = async (
  { dir, watchdog }: Stage['cluster'],
  databaseUrl: string,
  alertmanager: string,
) => {
  const program = await debianProgram(EXPORTER, EXPORTER);
  const [address, queries] = [`127.0.0.1:${await freePort()}`, join(dir, 'queries.yaml')];
  await writeFile(queries, JSON.stringify(QUERIES));
  await createComponent({
    name: EXPORTER,
    command: () => [program, `--web.listen-address=${address}`, `--extend.query-path=${queries}`],
    env: { DATA_SOURCE_NAME: databaseUrl },
    logFile: join(dir, 'exporter.log'),
    watchdog,
    isReady: async () => (await fetch(`http://${address}`)).ok,
  }).start();
  return startPrometheus({
    rules: { groups: [{ name: NAMESPACE, rules: RULES }] },
    config: {
      global: { scrape_interval: '5s', evaluation_interval: '5s' },
      scrape_configs: [{ job_name: 'postgres', static_configs: [{ targets: [address] }] }],
      rule_files: ['rules.yaml'],
      alerting: { alertmanagers: [{ static_configs: [{ targets: [alertmanager] }] }] },
    },
  });
};
