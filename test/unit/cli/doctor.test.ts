// SPDX-License-Identifier: Apache-2.0
// What is run after its commands is in test/cluster/cli.
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { ConcurrencyCoverage } from '../../../src/base/domain/telemetry/concurrency-coverage.ts';
import type { Finding } from '../../../src/cli/doctor/check.ts';
import type {
  ApiRequest,
  ApiResponse,
} from '../../../src/kubernetes/client/transport/transport.ts';
import { type Canned, CannedTransport, say } from './canned-cluster.ts';

const silent = (workload: string, resources: string) => ({
  workload,
  resources,
  traces: 'Absent',
  red: 'Absent',
  logs: 'Absent',
});

const objects: readonly Canned[] = [
  {
    in: 'healingpolicies',
    object: {
      metadata: { name: 'leaks', namespace: 'shop' },
      status: {
        telemetry: [
          silent('Deployment/web', 'Absent'),
          silent('Deployment/pay', 'Stale'),
          silent('Deployment/search', 'Present'),
        ],
      },
    },
  },
  {
    in: 'deployments',
    object: {
      metadata: { name: 'metrics-server', namespace: 'kube-system' },
      spec: { template: { spec: { containers: [{ args: ['--kubelet-insecure-tls'] }] } } },
    },
  },
];

describe('doctor', () => {
  it('names what is missing, and below each fault the command that mends it, unbroken', async () => {
    const transport = new CannedTransport(objects, [
      { path: /metrics\.k8s\.io/, code: 404, message: 'the server could not find the resource' },
    ]);
    const { code, out } = await say(transport, ['doctor']);
    await expect(out).toMatchFileSnapshot(join(import.meta.dirname, 'golden/doctor.golden'));
    expect(code).toBe(1);
  });

  it('says who sends traces, if a trigger reads them, without calling that a problem', async () => {
    const telemetry = ['Present', 'Stale', 'Absent'].map((traces) => ({
      workload: `Deployment/${traces}`,
      traces,
    }));
    const tracesWith = async (trigger: object) => {
      const object = {
        metadata: { name: 'p', namespace: 'shop' },
        spec: { triggers: [trigger] },
        status: { telemetry },
      };
      const { out } = await say(new CannedTransport([{ in: 'healingpolicies', object }]), [
        'doctor',
        '-ojson',
      ]);
      return (JSON.parse(out) as readonly Finding[]).flatMap(
        ({ state, says }) =>
          /traces .* shop\/(\w+)/
            .exec(says)
            ?.slice(1)
            .map((name) => `${name} ${state}`) ?? [],
      );
    };
    expect(await tracesWith({ latency: {} })).toEqual([
      'Present fine',
      'Stale warning',
      'Absent note',
    ]);
    expect(await tracesWith({ memoryLeak: {} })).toEqual([]);
  });

  it.each([
    ['PermittedToAct', 'note', 'active'],
    ['RBACSatisfied', 'problem', 'lacks permissions'],
  ])('agrees with `status` where %s is False', async (type, state, shown) => {
    const message = 'set rbac.rollback';
    const conditions = [
      { type: 'Ready', status: 'True' },
      { type, status: 'False', message },
    ];
    const object = { metadata: { name: 'all' }, status: { conditions } };
    const pages = {
      '/apis/authorization.k8s.io/v1/subjectaccessreviews': { status: { allowed: true } },
    };
    const transport = new CannedTransport([{ in: 'clusterhealingpolicies', object }], [], pages);
    const found: readonly Finding[] = JSON.parse((await say(transport, ['doctor', '-ojson'])).out);
    expect(found.filter(({ says }) => says.includes(message))).toMatchObject([{ state }]);
    expect(found.filter(({ says }) => says.includes('that it needs'))).toEqual([]);
    const { out } = await say(transport, ['status', '-A'], { columns: null });
    expect(out).toMatch(new RegExp(`${shown}[^]*${message}`));
  });

  it('knows its own remedy for approvals', async () => {
    const { out } = await say(new CannedTransport([]), ['manifests', 'approvals']);
    const applied = parseAllDocuments(out).map((each): Canned => {
      const { kind, metadata, ...rest } = each.toJS();
      const plural = kind
        .toLowerCase()
        .replace(/policy$/, 'policies')
        .replace(/binding$/, 'bindings');
      const creationTimestamp = '2026-03-01T00:00:00Z';
      return { in: plural, object: { ...rest, metadata: { ...metadata, creationTimestamp } } };
    });
    const { out: found } = await say(new CannedTransport(applied), ['doctor']);
    expect(found).toContain('✓ approvals are enabled');
  });

  it('takes metrics for served that are there for pods alone', async () => {
    const refusal = { path: /metrics\.k8s\.io.*nodes/, code: 404, message: 'not found' };
    const { out } = await say(new CannedTransport([], [refusal]), ['doctor']);
    expect(out).toContain('✓ metrics-server is available');
  });

  it('blames no clock for an API server that is slow', async () => {
    let serverMs = Date.now();
    const slow = new CannedTransport([]);
    const request = async (asked: ApiRequest): Promise<ApiResponse> => {
      const answer = await slow.request(asked);
      if (!/version$|kube-node-lease/.test(asked.path)) return answer;
      serverMs += 8_000;
      const metadata = { name: 'node-1', namespace: 'kube-node-lease' };
      const lease = { metadata, spec: { renewTime: new Date(serverMs).toISOString() } };
      return {
        status: 200,
        headers: { date: new Date(serverMs).toUTCString() },
        body: { metadata: {}, items: [lease] },
      };
    };
    const { out } = await say({ request, close: async () => undefined }, ['doctor']);
    expect(out).not.toContain('the clock of node');
  });

  it('calls unknown what it may not look at, and ends with 1 when that is everything', async () => {
    const message = 'User "eve" cannot do that';
    const transport = new CannedTransport([], [{ path: /./, code: 403, message }]);
    const { code, out } = await say(transport, ['doctor', '-o', 'json']);
    const found = JSON.parse(out) as readonly { readonly state: string }[];
    expect(new Set(found.map(({ state }) => state))).toEqual(new Set(['unknown']));
    expect((await say(transport, ['doctor'])).out).toMatch(/could not be checked: 0 problems.*\n$/);
    expect(code).toBe(1);
  });

  it.each([
    ['False', 1, 'manifests collector | kubectl apply -f -'],
    ['False', 0, '✓ no ClusterHealingPolicy is missing memory metrics'],
    ['False', undefined, 'ClusterHealingPolicy for 3 minutes'],
    ['Unknown', 0, 'ClusterHealingPolicy for 3 minutes'],
    ['Unknown', 0, 'starts again when the operator restarts'],
  ])(
    'hears a ClusterHealingPolicy whose coverage is %s: %s',
    async (status, namespacesMissingMemory, said) => {
      const conditions = [{ type: 'TelemetryCovered', status }];
      const object = { metadata: { name: 'all' }, status: { conditions, namespacesMissingMemory } };
      const transport = new CannedTransport([{ in: 'clusterhealingpolicies', object }]);
      const { out } = await say(transport, ['doctor'], { columns: null });
      expect(out).toContain(said);
      expect(out).not.toContain('no telemetry is expected');
    },
  );

  it.each([true, false])(
    'names the workloads without memory metrics, and what works with metrics-server: %s',
    async (isServed) => {
      const row = (name: string, state: string, total: number) => ({
        workload: { namespace: 'shop', kind: 'Deployment', name },
        signals: { resources: { state } },
        triggers: { total },
      });
      const workloads = [
        row('web', 'Absent', 1),
        row('pay', 'Present', 1),
        row('own', 'Absent', 0),
      ];
      const policy = { metadata: { name: 'all' }, status: { namespacesMissingMemory: 1 } };
      const pod = {
        metadata: { name: 'a', namespace: 'homeostat-system' },
        status: { phase: 'Running' },
      };
      const transport = new CannedTransport(
        [
          { in: 'clusterhealingpolicies', object: policy },
          { in: 'pods', object: pod },
        ],
        isServed ? [] : [{ path: /metrics\.k8s\.io/, code: 404, message: 'not found' }],
      );
      const forward = async () => ({ status: 200, body: JSON.stringify({ workloads }) });
      Object.assign(transport, { forward });
      const { code, out } = await say(transport, ['doctor', '-ojson']);
      const found = (JSON.parse(out) as readonly Finding[]).find(({ mend }) =>
        mend?.some((each) => each.includes('manifests collector')),
      );
      expect([code, found?.state]).toEqual([1, 'problem']);
      expect(found?.says.match(/shop\/[\w/]+/g)).toEqual(['shop/Deployment/web']);
      expect(found?.says.includes('metrics-server')).toBe(isServed);
    },
  );

  it('repeats why telemetry is ignored', async () => {
    const conditions = [{ type: 'TelemetryIgnored', status: 'True', message: 'match cluster=a' }];
    const object = { metadata: { name: 'all', namespace: 'shop' }, status: { conditions } };
    const transport = new CannedTransport([{ in: 'healingpolicies', object }]);
    expect((await say(transport, ['doctor'])).out).toContain('shop: match cluster=a');
  });
});

const ROW: ConcurrencyCoverage = {
  workload: {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    namespace: 'shop',
    name: 'web',
    uid: 'web',
  },
  detectors: ['Race'],
  languages: ['java'],
  sent: ['sql', 'keys', 'commits', 'stableConventions'],
  isSampledBySender: false,
  isSampledHere: false,
  metricIntervalMs: 60_000,
  clocks: [{ pod: 'web-a', offsetMs: 2 }],
};

/** The findings that a trigger adds to those without one. */
const added = async (rows: readonly ConcurrencyCoverage[]): Promise<readonly Finding[]> => {
  const run = async (trigger: object): Promise<Finding[]> => {
    const metadata = { name: 'op', namespace: 'homeostat-system' };
    const transport = new CannedTransport([
      {
        in: 'healingpolicies',
        object: { metadata: { name: 'p', namespace: 'shop' }, spec: { triggers: [trigger] } },
      },
      { in: 'pods', object: { metadata, status: { phase: 'Running' } } },
    ]);
    const forward = async ({ target }: { target: string }) => ({
      status: target.startsWith('/telemetry/concurrency?') ? 200 : 404,
      body: JSON.stringify({ workloads: rows }),
    });
    Object.assign(transport, { forward });
    return JSON.parse((await say(transport, ['doctor', '-o', 'json'])).out);
  };
  const usual = (await run({ errorRate: {} })).map(({ says }) => says);
  return (await run({ race: {} })).filter(({ says }) => !usual.includes(says));
};

describe('doctor with a concurrency trigger', () => {
  it('is content when nothing is missing, and silent without spans', async () => {
    expect((await added([ROW])).map(({ state }) => state)).toEqual(['fine', 'fine']);
    expect(await added([])).toEqual([]);
  });

  it('names the settings that help the triggers of a workload', async () => {
    const findings = await added([
      {
        ...ROW,
        detectors: ['Deadlock'],
        sent: ['sql', 'commits', 'stableConventions', 'acquisitions'],
      },
    ]);
    expect(findings.flatMap(({ mend = [] }) => mend)).toEqual([
      'kubectl set env deployment/web -n shop OTEL_METRIC_EXPORT_INTERVAL=5000',
      'kubectl set env deployment/web -n shop OTEL_INSTRUMENTATION_HTTP_SERVER_EMIT_EXPERIMENTAL_TELEMETRY=true',
    ]);
  });

  it('warns of a clock that is behind', async () => {
    const [clock] = await added([{ ...ROW, clocks: [{ pod: 'web-a', offsetMs: -300 }] }]);
    expect(clock).toMatchObject({ state: 'warning', says: expect.stringContaining('shop/web-a') });
  });
});
