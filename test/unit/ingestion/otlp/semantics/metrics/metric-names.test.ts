// SPDX-License-Identifier: Apache-2.0
/** The tables of names against the published semantic conventions, which are an independent source. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { describe, expect, it } from 'vitest';
import { ATTRIBUTE_RENAMES } from '../../../../../../src/ingestion/otlp/semantics/metrics/attribute-names.ts';
import {
  AREAS,
  metricName,
  prometheusForms,
  QUANTITIES,
} from '../../../../../../src/ingestion/otlp/semantics/metrics/metric-names.ts';
import { CANONICAL_UNIT } from '../../../../../../src/ingestion/otlp/semantics/metrics/units.ts';

/** Names of the conventions, with what took their place: another name, or nothing. */
const conventions = (kind: 'metrics' | 'attributes') => {
  const entry = createRequire(import.meta.url).resolve('@opentelemetry/semantic-conventions');
  const names = new Map<string, { readonly renamedTo?: string; readonly isDeprecated: boolean }>();
  for (const stability of ['experimental', 'stable']) {
    const file = new URL(`./${stability}_${kind}.d.mts`, `file://${entry}`);
    const entries = readFileSync(file, 'utf8').matchAll(
      /\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\s*declare const \w+: "([^"]+)"/g,
    );
    for (const [, doc, name] of entries) {
      const renamedTo = /@deprecated Replaced by `([^`]+)`/.exec(doc!)?.[1];
      const isDeprecated = doc!.includes('@deprecated');
      names.set(name!, { isDeprecated, ...(renamedTo !== undefined && { renamedTo }) });
    }
  }
  return names;
};

const METRICS = conventions('metrics');
const ATTRIBUTES = conventions('attributes');
/** Areas whose names are those of a receiver or an exporter, not of the conventions. */
const FOREIGN = new Set([
  'Kafka',
  'etcd',
  'Redis',
  'PostgreSQL and MySQL',
  'Derived from Prometheus',
]);
const OWN = Object.entries(AREAS)
  .filter(([area]) => !FOREIGN.has(area))
  .flatMap(([, quantities]) => quantities)
  // The conventions have no metric for deadlocks, for a proxy, or for anonymous and shared memory together.
  .filter(({ name }) => name !== 'jvm.threads.deadlocked' && !name.startsWith('proxy.'))
  .filter(({ name }) => name !== 'container.memory.unreclaimable')
  .filter(
    ({ name }) => !name.startsWith('otelcol_') && !name.startsWith('system.cpu.load_average'),
  );

describe('metric names', () => {
  it('are read from conventions that are there', () => {
    expect(METRICS.size).toBeGreaterThan(500);
    expect(ATTRIBUTES.size).toBeGreaterThan(500);
    expect(OWN.length).toBeGreaterThan(180);
  });

  it('are in the newest conventions, and none of them is deprecated there', () => {
    const wrong = OWN.filter(({ name }) => METRICS.get(name)?.isDeprecated !== false);
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });

  it('know every name that the conventions replaced by one of these', () => {
    const canonical = new Set(QUANTITIES.map(({ name }) => name));
    const wrong = [...METRICS].filter(
      ([old, { renamedTo }]) =>
        renamedTo !== undefined &&
        canonical.has(renamedTo) &&
        metricName(old)?.quantity.name !== renamedTo,
    );
    expect(wrong).toEqual([]);
  });

  it('give old names that the conventions have to what these say', () => {
    const wrong = QUANTITIES.flatMap(({ name, old = [] }) =>
      old
        .flat()
        .map((each) => (typeof each === 'string' ? each : each.name))
        .filter((each) => (METRICS.get(each)?.renamedTo ?? name) !== name),
    );
    expect(wrong).toEqual([]);
  });

  it('keep attributes that the conventions have and do not deprecate', () => {
    const used = OWN.flatMap(({ attributes = [], rename = {} }) => [
      ...attributes,
      ...Object.values(rename),
    ]);
    const wrong = [...used, ...Object.values(ATTRIBUTE_RENAMES)].filter(
      (key) => ATTRIBUTES.get(key)?.isDeprecated !== false,
    );
    expect([...new Set(wrong)]).toEqual([]);
  });

  it('rename attributes as the conventions do, where these name one successor', () => {
    const wrong = Object.entries(ATTRIBUTE_RENAMES).filter(
      ([old, name]) => (ATTRIBUTES.get(old)?.renamedTo ?? name) !== name,
    );
    expect(wrong).toEqual([]);
  });
});

describe('names in the spelling of Prometheus', () => {
  it.each([
    ['http_server_request_duration_seconds', 'http.server.request.duration', 's'],
    ['http_server_request_duration', 'http.server.request.duration', 's'],
    ['http_server_duration_milliseconds', 'http.server.request.duration', 'ms'],
    ['db_client_connection_timeouts_total', 'db.client.connection.timeouts', '1'],
    ['jvm_memory_used_bytes', 'jvm.memory.used', 'By'],
    ['jvm_cpu_time_seconds_total', 'jvm.cpu.time', 's'],
    ['jvm_cpu_recent_utilization_ratio', 'jvm.cpu.recent_utilization', '1'],
    ['nodejs_eventloop_delay_p99_seconds', 'nodejs.eventloop.delay.p99', 's'],
    ['go_goroutines', 'go.goroutine.count', '1'],
    ['process_resident_memory_bytes', 'process.memory.usage', 'By'],
    ['process_cpu_seconds_total', 'process.cpu.time', 's'],
    ['etcd_server_leader_changes_seen_total', 'etcd_server_leader_changes_seen_total', '1'],
    ['etcd_server_leader_changes_seen', 'etcd_server_leader_changes_seen_total', '1'],
    ['etcd_disk_wal_fsync_duration', 'etcd_disk_wal_fsync_duration_seconds', 's'],
    ['otelcol_receiver_refused_spans_total', 'otelcol_receiver_refused_spans', '1'],
  ])('%s is %s in %s', (text, quantity, unit) => {
    expect(metricName(text)).toMatchObject({ unit, quantity: { name: quantity } });
  });

  it('rank below the name itself, and above the older name', () => {
    const rank = (text: string) => metricName(text)?.rank ?? 0;
    const names = [
      'http.server.request.duration',
      'http_server_request_duration_seconds',
      'http.server.duration',
      'http_server_duration_milliseconds',
    ].map(rank);
    expect(names).toEqual([...names].sort((a, b) => b - a));
    expect(new Set(names).size).toBe(4);
  });

  it('are told nobody as old names', () => {
    expect(metricName('http.server.duration')?.renamedTo).toBe('http.server.request.duration');
    expect(metricName('http_server_duration_milliseconds')).not.toHaveProperty('renamedTo');
    expect(metricName('go_goroutines')).not.toHaveProperty('renamedTo');
  });

  it('have no meaning that another name has', () => {
    const clashes = QUANTITIES.flatMap((quantity) =>
      prometheusForms(quantity.name, quantity, CANONICAL_UNIT[quantity.dimension]).filter(
        (form) => {
          const found = metricName(form);
          return found !== undefined && found.quantity.name !== quantity.name;
        },
      ),
    );
    expect(clashes).toEqual([]);
    expect(metricName('constructor')).toBeUndefined();
    expect(metricName('')).toBeUndefined();
  });
});
