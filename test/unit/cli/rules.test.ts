// SPDX-License-Identifier: Apache-2.0
// What the plugin says about rules before they run.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runbooks } from '../../../src/cli/doctor/runbooks.ts';
import { modeAdvice } from '../../../src/console/views/mode-advice.ts';
import { readAlerts } from '../../../src/ingestion/prometheus/alerts.ts';
import { textOf } from '../../docs/markdown.ts';
import { cronJob, volumeMetrics } from '../../fixtures/runbook.ts';
import { deployment, manifestsOf, reportOf } from '../../fixtures/verified-objects.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import * as past from '../offline/backtest/past.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const JOB = { runbook: { cronJob: 'fix' } };
const MORE = { addReplicas: { maxReplicas: 4 } };
const LEAK = { memoryLeak: {} };
const FULL = { invariantViolated: { name: 'cache-has-space' } };

const policy = (step: object, trigger: object = { alert: {} }): Json => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name: 'rules', namespace: 'shop' },
  spec: {
    mode: 'Auto',
    targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
    triggers: [{ name: 'a', ...trigger }],
    actions: [{ name: 'fix', triggers: ['a'], ...step }],
  },
});

const STORED = {
  name: 'rules',
  namespace: 'shop',
  uid: 'u',
  generation: 1,
  resourceVersion: '1',
  creationTimestamp: past.time(0),
};

const web: Json = deployment();
const single = { ...web, spec: { ...web.spec, replicas: 1, strategy: { type: 'Recreate' } } };

it.each([
  ['a sound runbook', [web, policy(JOB), cronJob()], 0],
  ['a sound restart', [web, policy({ restartWorkload: {} })], 0],
  ['a sound rollback', [web, policy({ rollback: {} })], 0],
  ['a runbook on a leak', [web, policy(JOB, LEAK), cronJob()], 0],
  ['a rollback on a leak', [web, policy({ rollback: {} }, LEAK)], 0],
  ['a restart on a leak', [web, policy({ restartWorkload: {} }, LEAK)], 0],
  ['a leak and no replica to spare', [single, policy({ restartWorkload: {} }, LEAK)], 1],
  ['more replicas on an alert', [web, policy(MORE, { alert: { names: ['Backlog'] } })], 0],
  [
    'more replicas than an HPA allows',
    [web, policy(MORE, { alert: { names: ['KubeHpaMaxedOut'] } })],
    1,
  ],
  ['no CronJob', [web, policy(JOB)], 1],
  ['a CronJob that has not opted in', [web, policy(JOB), cronJob('')], 1],
  ['no InvariantSpec', [web, policy(JOB, FULL), cronJob()], 1],
  ['no replica to spare', [single, policy({ restartWorkload: {} })], 1],
])('verify on %s', (_, objects, count) => {
  expect(reportOf(manifestsOf(objects)).findings).toMatchObject(
    Array(count).fill({ rule: 'NeverFires', level: 'warning', path: ['spec', 'actions', 0] }),
  );
});

it.each([
  [true, 'fine'],
  [false, 'problem'],
])('doctor, if Jobs may be created: %s', async (allowed, state) => {
  const cluster = {
    list: async ({ type }: Json) => ({
      items: type.kind === 'HealingPolicy' ? [{ ...policy(JOB), metadata: STORED }] : [],
    }),
    request: async () => ({ status: { allowed } }),
  };
  expect(await runbooks({ cluster, operator: 'o' } as Json)).toMatchObject([{ state }]);
});

it.each([
  [['a', 'b'], ['fine']],
  [['a'], ['fine', 'warning']],
  [['other', 'protected'], ['problem']],
])('doctor on a cluster policy for a and b, with Jobs in %j', async (granted, states) => {
  const labels = { team: 'shop' };
  const spec = { ...policy(JOB).spec, namespaceSelector: { matchLabels: labels } };
  const objects: Json = {
    ClusterHealingPolicy: [{ metadata: { ...STORED, namespace: undefined }, spec }],
    Namespace: [
      { name: 'a', labels },
      { name: 'b', labels },
      { name: 'other' },
      { name: 'protected', labels, annotations: { 'homeostat.dev/protected': 'true' } },
    ].map((metadata) => ({ metadata })),
  };
  const cluster = {
    list: async ({ type }: Json) => ({ items: objects[type.kind] ?? [] }),
    request: async ({ body }: Json) => ({
      status: { allowed: granted.includes(body.spec.resourceAttributes.namespace) },
    }),
  };
  const findings = await runbooks({ cluster, operator: 'o' } as Json);
  expect(findings.map(({ state }) => state)).toEqual(states);
});

it('the advice to raise another step leaves a rule asking', () => {
  const own = policy({ rollback: {} });
  own.spec.actions.push({ name: 'back', rollback: {}, mode: 'Approve' });
  const row = {
    time: '',
    subject: 'HealingPolicy/rules',
    action: 'rollback',
    counts: { proposed: 9, forAuto: 9 },
  };
  const [advice] = modeAdvice([own], {
    rows: new Map([['shop', [row]]]),
    hasAllNamespaces: true,
    isComplete: true,
  });
  expect(advice?.edit?.yaml).toMatch(/name: fix\s+mode: Approve.*name: back\s+mode: Auto/s);
});

it.each([
  ['https://runbooks.test/kubernetes/kubepodcrashlooping#impact', true],
  ['https://wiki.test/pages/viewpage.action?pageId=12', true],
  ['https://bob:swordfish@wiki.test/', false],
  ['https://wiki.test/?token=swordfish12', false],
  ['file:///runbook', false],
  ['ask Bob', false],
])('the `runbook_url` %s is kept: %s', async (url, isKept) => {
  const alert = {
    labels: { namespace: 'shop' },
    annotations: { runbook_url: url },
    startsAt: past.time(0),
    status: { state: 'active' },
  };
  const read = await readAlerts({ json: async () => [alert] } as Json, ['shop'], {});
  expect(read.get('shop')?.map(({ runbookUrl }) => runbookUrl)).toEqual([isKept ? url : undefined]);
});

it('backtest shows when a rule on a metric would have run', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'homeostat-rules-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const fix = cronJob();
  const objects = [
    past.workload(1),
    past.replicaSet('a', -900),
    past.pod('web-a-11111', -900),
    past.marked(fix, past.object('CronJob', 'fix', -900).metadata),
  ];
  const invariant = textOf('examples/rules/filling-volume/invariant.yaml')
    .replace('orders', 'shop')
    .replace('thumbnails', 'web');
  const files = {
    policy: `${invariant}---\n${JSON.stringify(policy(JOB, FULL))}`,
    objects: JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }),
    otlp: Array.from({ length: 30 }, (_, at) =>
      JSON.stringify(
        volumeMetrics(['web-a-11111'], at < 12 ? 90 : 10, past.START_MS + 10_000 * at),
      ),
    ).join('\n'),
  };
  const flags = Object.entries(files).map(([name, text]) => {
    const path = join(folder, `${name}.${name === 'policy' ? 'yaml' : 'json'}`);
    writeFileSync(path, text);
    return `--${name}=${path}`;
  });
  const said = await say(new CannedTransport([], []), ['backtest', '--output=json', ...flags]);
  expect(said).toMatchObject({ code: 0 });
  expect(JSON.parse(said.out)).toMatchObject({
    actions: [{ action: 'runbook', needsApproval: true, time: expect.stringContaining('T12:03') }],
    blocked: [],
    notes: [],
  });
});
