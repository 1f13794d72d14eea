// SPDX-License-Identifier: Apache-2.0
// Real Kafka, consumers and Prometheus, read by the real reader and detector. Stories.java stands in for kafka_exporter.
// RECORD=1 rewrites the recording that test/contract/prometheus/kafka-recording.test.ts replays.
import { writeFile } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { HttpApi } from '../../src/ingestion/prometheus/http-api.ts';
import { startKafka } from '../rig/kafka/kafka.ts';
import { courseOf, FAULTS, RECORDING, SCRAPE_S, TIMETABLE } from '../rig/kafka/stories.ts';
import { WatchedGroup } from '../rig/kafka/watched-group.ts';
import { startPrometheus } from '../rig/prometheus.ts';

it('tells a dead consumer, a stuck partition and a drained burst apart', async () => {
  const address = await startKafka();
  const job = {
    job_name: 'kafka',
    scrape_interval: `${SCRAPE_S}s`,
    static_configs: [{ targets: [address], labels: { namespace: 'shop' } }],
  };
  const prometheus = await startPrometheus({ config: { scrape_configs: [job] } });
  onTestFinished(prometheus.stop);
  const api = new HttpApi({ url: prometheus.url, access: '', headers: {} });
  const startMs = Date.now() + 1_000 * SCRAPE_S;
  const groups = Object.entries(FAULTS).map(([name, faults]) => ({
    name,
    faults,
    watched: new WatchedGroup(name, { api, startMs }),
    results: [] as string[],
  }));
  const recorded = new Map<string, string[]>();
  for (let scrape = 0; scrape < TIMETABLE.end; scrape += 1) {
    // Kafka runs in real time, and a query must not lie ahead of a scrape that is being stored.
    await setTimeout(Math.max(0, startMs + 1_000 * (SCRAPE_S * scrape + 3) - Date.now()));
    const phase = (['fault', 'cured'] as const).find((each) => TIMETABLE[each] === scrape);
    const response = await fetch(`http://${address}/${phase ? `phase/${phase}` : 'metrics'}`);
    for (const line of (await response.text()).trim().split('\n')) {
      const [series = '', value = ''] = line.split(' ');
      recorded.getOrInsert(series, [])[scrape] = value;
    }
    for (const { watched, results } of groups) results.push(await watched.poll(SCRAPE_S));
  }
  if (process.env['RECORD']) {
    const entries = [...recorded].map(([series, values]) => [series, values.join(' ')]).sort();
    await writeFile(RECORDING, `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
  }
  for (const { name, results } of groups) console.log(name, results.join(' '));
  expect(groups.map(({ results }) => courseOf(results))).toEqual(
    groups.map(({ faults }) => ({ before: 'fine', faults, last: 'fine' })),
  );
});
