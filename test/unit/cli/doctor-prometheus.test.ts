// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { PollingStatus, SourceStatus } from '../../../src/base/domain/telemetry/polled.ts';
import type { Finding } from '../../../src/cli/doctor/check.ts';
import { readBuild } from '../../../src/ingestion/prometheus/build-info.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const source = (provides: string, change: Partial<SourceStatus> = {}): SourceStatus => ({
  id: provides,
  exporter: 'an exporter',
  provides,
  hasBuckets: false,
  series: 5,
  problem: null,
  oversized: [],
  withoutBuckets: [],
  untrusted: [],
  ...change,
});

/** The findings that an operator with these flags adds. */
const added = async (args: readonly string[], status: Partial<PollingStatus>) => {
  const run = async (own: readonly string[]): Promise<readonly Finding[]> => {
    const labels = { 'app.kubernetes.io/name': 'homeostat' };
    const metadata = { name: 'homeostat-a', namespace: 'homeostat-system', labels };
    const pod = { metadata, spec: { containers: [{ args: own }] }, status: { phase: 'Running' } };
    const transport = new CannedTransport([{ in: 'pods', object: pod }]);
    Object.assign(transport, {
      forward: async () => ({ status: 200, body: JSON.stringify(status) }),
    });
    return JSON.parse((await say(transport, ['doctor', '-o', 'json'])).out);
  };
  const usual = (await run([])).map(({ says }) => says);
  return (await run(args)).filter(({ says }) => !usual.includes(says));
};

const withSources = (sources: readonly SourceStatus[], problem: string | null = null) =>
  added(['--prometheus-url=http://prometheus'], {
    prometheus: { isSurveyed: true, problem, sources },
  });

describe('doctor with Prometheus', () => {
  it('says of each capability whether the metrics allow it', async () => {
    const findings = await withSources([
      source('memory'),
      source('requests', { exporter: 'Micrometer' }),
      source('calls', { series: 0 }),
    ]);
    const stateOf = (word: string) => findings.find(({ says }) => says.includes(word))?.state;
    expect(
      ['memoryLeak', 'errorRate', 'latency', 'service graph', 'volumeFilling'].map(stateOf),
    ).toEqual(['fine', 'fine', 'note', 'note', 'note']);
  });

  it.each([
    [{ version: '2.9.2', goVersion: 'go1' }, ['warning']],
    [{ version: '2.34.0', goVersion: 'go1' }, ['fine']],
    [{ version: '3.5.0', goVersion: 'go1' }, ['fine']],
    [{ version: '0.26.0', goVersion: 'go1' }, ['warning']],
    [{ version: '0.39.2', goVersion: 'go1' }, ['fine']],
    [{ version: '2.17.0', goVersion: 'go1', application: 'Grafana Mimir' }, ['fine']],
    // What VictoriaMetrics says, whatever its version.
    [{ version: '2.24.0' }, []],
  ])('checks the version of a store that says %j', async (data, states) => {
    const build = await readBuild({ json: async () => ({ data }) });
    const prometheus = { isSurveyed: false, problem: null, sources: [], ...(build && { build }) };
    const findings = await added(['--prometheus-url=http://prometheus'], { prometheus });
    expect(findings.map(({ state }) => state)).toEqual([...states, 'unknown']);
  });

  it('names the namespaces that are left out', async () => {
    const findings = await withSources([
      source('requests', { oversized: ['loud'], withoutBuckets: ['spring'] }),
    ]);
    for (const name of ['loud', 'spring'])
      expect(findings).toContainEqual({ state: 'warning', says: expect.stringContaining(name) });
  });

  it('prints the value that declares a metric, and names a declaration without series', async () => {
    const proposed = [
      { name: 'api_requests_total', fields: { type: 'counter', statusLabel: 'code' } },
    ];
    const findings = await added(['--prometheus-url=http://prometheus'], {
      prometheus: {
        isSurveyed: true,
        problem: null,
        sources: [],
        proposed,
        unmatched: ['misspelled'],
      },
    });
    for (const [state, text] of [
      ['warning', 'misspelled'],
      ['note', 'declaredMetrics.api_requests_total={"type":"counter","statusLabel":"code"}'],
    ] as const)
      expect(findings).toContainEqual({ state, says: expect.stringContaining(text) });
  });

  it('finds a problem in a Prometheus that is away, or has nothing', async () => {
    expect(await withSources([source('memory')], 'HTTP 401')).toMatchObject([{ state: 'problem' }]);
    expect(await withSources([])).toMatchObject([{ state: 'problem' }]);
  });
});

describe('doctor with Alertmanager', () => {
  it.each([
    [{ isRead: true, problem: null }, 'fine'],
    [{ isRead: false, problem: null }, 'unknown'],
    [{ isRead: false, problem: 'HTTP 403' }, 'problem'],
  ])('takes %o for %s', async (alertmanager, state) => {
    expect(await added(['--alertmanager-url=http://a'], { alertmanager })).toMatchObject([
      { state },
    ]);
  });
});

it('gives the rows of a month', async () => {
  const prometheus = {
    isSurveyed: true,
    problem: null,
    sources: [source('memory')],
    rowsPerHour: 1e6,
  };
  expect(
    JSON.stringify(await added(['--prometheus-url=http://prometheus'], { prometheus })),
  ).toContain('720 million');
});

it('lists the traffic that matches no workload, also without Prometheus', async () => {
  const metadata = {
    name: 'homeostat-a',
    namespace: 'homeostat-system',
    labels: { 'app.kubernetes.io/name': 'homeostat' },
  };
  const unmatched = [
    {
      proxyNamespace: 'edge',
      backend: 'legacy@file',
      reason: 'UnknownBackend',
      requests: 9,
      errors: 0,
    },
  ];
  const transport = Object.assign(
    new CannedTransport([{ in: 'pods', object: { metadata, status: { phase: 'Running' } } }]),
    {
      forward: async () => ({ status: 200, body: JSON.stringify({ unmatched }) }),
    },
  );
  expect(JSON.parse((await say(transport, ['doctor', '-o', 'json'])).out)).toContainEqual({
    state: 'warning',
    says: expect.stringContaining('legacy@file'),
  });
});
