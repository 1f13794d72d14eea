// SPDX-License-Identifier: Apache-2.0
// The memory of each container run, as Prometheus has scraped it: one row for each sample of cAdvisor.
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const FILE = join(import.meta.dirname, '../../fixtures/runtimes/memory.csv');

const WORKING_SET = 'container_memory_working_set_bytes';
const START = 'container_start_time_seconds';
export const LIMIT = 'container_spec_memory_limit_bytes';
const OLD_GENERATION = 'jvm_memory_used_bytes';
const SERIES = [
  LIMIT,
  WORKING_SET,
  'container_memory_rss',
  'container_memory_cache',
  'container_memory_mapped_file',
  'container_memory_total_active_file_bytes',
  'container_memory_total_inactive_file_bytes',
  'container_cpu_usage_seconds_total',
  'jvm_gc_live_data_size_bytes',
  'jvm_gc_max_data_size_bytes',
  OLD_GENERATION,
];

/** The file has KiB and milliseconds. */
const unitOf = (series: string): number => (series.endsWith('_seconds_total') ? 0.001 : 1_024);

interface Scraped {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly (readonly [seconds: number, value: string])[];
}

const rowsOf = (run: Scraped, index: number, all: readonly Scraped[]): readonly string[] => {
  const { namespace, pod, container, id } = run.metric;
  const valuesOf = (name: string) =>
    all.find(
      ({ metric }) =>
        metric['__name__'] === name &&
        metric['pod'] === pod &&
        (metric['id'] ?? id) === (name === OLD_GENERATION ? 'G1 Old Gen' : id),
    )?.values ?? [];
  const startS = Number(valuesOf(START)[0]?.[1]);
  return run.values.map(([atS]) => {
    const cells = SERIES.map((name) => {
      // The limit has the time of the scrape, which is a little after that of cAdvisor's sample.
      const values = valuesOf(name);
      const found = values.findLast(([time]) => time <= atS) ?? (name === LIMIT && values[0]);
      return found ? Math.round(Number(found[1]) / unitOf(name)) : '';
    });
    return [namespace, container, index, Math.round(atS - startS), ...cells].join(',');
  });
};

/** Replaces the fixture by what a Prometheus has of these containers. */
export const record = async (url: string, containers: readonly string[]): Promise<void> => {
  const names = [START, ...SERIES].join('|');
  const query = `{__name__=~"${names}",container=~"${containers.join('|')}"}[1h]`;
  const response = await fetch(`${url}/api/v1/query?${new URLSearchParams({ query })}`);
  const all = ((await response.json()) as { data: { result: readonly Scraped[] } }).data.result;
  const runs = all
    .filter(({ metric }) => metric['__name__'] === WORKING_SET)
    .toSorted((a, b) => a.values[0]![0] - b.values[0]![0]);
  const rows = Map.groupBy(runs, ({ metric }) => `${metric['namespace']} ${metric['container']}`)
    .entries()
    .toArray()
    .toSorted(([a], [b]) => a.localeCompare(b))
    .flatMap(([, own]) => own.flatMap((run, index) => rowsOf(run, index, all)));
  const head = ['namespace', 'container', 'run', 'age_seconds', ...SERIES].join(',');
  await writeFile(FILE, `${[head, ...rows].join('\n')}\n`);
};

/** One sample. Its values are in bytes and seconds, by the name of their series. */
export interface Sample {
  readonly ageS: number;
  readonly values: ReadonlyMap<string, number>;
}

/** Reads the runs of one container from the fixture, in their order. */
export const recordedRuns = (namespace: string, container: string): readonly Sample[][] => {
  const [head = [], ...rows] = readFileSync(FILE, 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(','));
  const own = rows.filter((row) => row[0] === namespace && row[1] === container);
  const sampleOf = (row: readonly string[]): Sample => ({
    ageS: Number(row[3]),
    values: new Map(
      head.flatMap((name, at) =>
        at > 3 && row[at] ? [[name, Number(row[at]) * unitOf(name)] as const] : [],
      ),
    ),
  });
  return [...Map.groupBy(own, (row) => row[2]).values()].map((run) => run.map(sampleOf));
};
