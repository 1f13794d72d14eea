// SPDX-License-Identifier: Apache-2.0
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readSaved } from '../../../src/cli/scan/files.ts';
import { parseSaved } from '../../../src/cli/scan/saved-text.ts';
import {
  ago,
  app,
  conditions,
  DAY_S,
  dns,
  event,
  failedJob,
  ingress,
  NOW_MS,
  node,
  object,
  ownedBy,
  refused,
  service,
  webhook,
} from '../../model/platform-objects.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { CannedTransport, say } from './canned-cluster.ts';
import { BASE, custom, found, report } from './scanned-objects.ts';

const TEAMS = ['a', 'b', 'c'];
const thrice = (text: string) => [text, text, text].join(' ');

describe('conditions', () => {
  it.each([
    { spec: { suspend: true } },
    { metadata: { annotations: { 'cnpg.io/hibernation': 'on' } } },
    { status: { printableStatus: 'Stopped' } },
    { metadata: { generation: 3 }, status: { observedGeneration: 2 } },
  ])('do not count with %j', async (fields) => {
    expect(await found(custom('example.com Widget', 'Ready False Failed', DAY_S, fields))).toBe('');
  });

  it('of any shape give a report', async () => {
    const word = fc.oneof(
      fc.constantFrom('Ready', 'False', 'True', 'Stalled', ago(900)),
      fc.jsonValue(),
    );
    const list = fc.array(
      fc.oneof(
        word,
        fc.record({
          type: word,
          status: word,
          reason: word,
          message: word,
          lastTransitionTime: word,
        }),
      ),
    );
    const types = fc.constantFrom(
      'v1 Node',
      'v1 Namespace',
      'argoproj.io/v1 Application',
      'example.com/v1 constructor',
      'admissionregistration.k8s.io/v1 MutatingWebhookConfiguration',
    );
    const property = fc.property(types, list, word, async (type, all, spec) => {
      const { problems } = await report(
        object(type, 'it', { spec, webhooks: all, status: { conditions: all, health: spec } }),
      );
      expect(problems.filter(({ workload }) => workload.name !== 'it')).toEqual([]);
    });
    await fc.assert(property, { seed: 1 });
  });
});

const each = (make: (id: string) => Json) => TEAMS.map((team) => make(`${team}/web`));
const withoutAddress = (id: string, nodeName = 'n1') => {
  const all = app(id, [`${nodeName} creating`], { ageS: 700 });
  return [all, event(all[1], 'FailedCreatePodSandBox')];
};
const checker = (...pods: string[]) => [
  webhook(),
  service('policy/checker'),
  app('policy/checker', pods),
];
const certificate = (text: string, status: Json = {}) =>
  custom('cert-manager.io Certificate', text, 600, {
    spec: { secretName: 'tls', issuerRef: { name: 'it' } },
    status,
  });
const request = custom('cert-manager.io CertificateRequest', 'Ready False Failed', 600, {
  metadata: ownedBy(certificate('')),
});
const deleted = (ageS: number) => ({
  metadata: { deletionTimestamp: ago(ageS), finalizers: ['example.com/hold'] },
});
const terminating = (...finalizers: string[]) =>
  object('v1 Namespace', 'a', { metadata: { deletionTimestamp: ago(900) }, spec: { finalizers } });
const cordoned = {
  spec: {
    unschedulable: true,
    taints: [{ key: 'node.kubernetes.io/unschedulable', timeAdded: ago(900) }],
  },
};
const budget = object('policy/v1 PodDisruptionBudget', 'a/web', {
  spec: { selector: {} },
  status: { disruptionsAllowed: 0 },
});
const claim = object('v1 PersistentVolumeClaim', 'a/data', { status: { phase: 'Pending' } });
const classed = (name: string, volumeBindingMode = 'WaitForFirstConsumer') => [
  { ...claim, spec: { storageClassName: 'fast' } },
  object('storage.k8s.io/v1 StorageClass', name, { volumeBindingMode }),
];
const balancer = (ageS: number) =>
  object('v1 Service', 'a/edge', {
    metadata: { creationTimestamp: ago(ageS) },
    spec: { type: 'LoadBalancer' },
    status: { loadBalancer: {} },
  });
const restarted = (id: string) => {
  const [owner, pod] = structuredClone(app(id, ['n1']));
  const terminated = { reason: 'Error', exitCode: 255, startedAt: ago(900), finishedAt: ago(400) };
  pod.status.containerStatuses = [
    {
      name: 'app',
      restartCount: 4,
      state: { running: { startedAt: ago(300) } },
      lastState: { terminated },
    },
  ];
  return [owner, pod];
};
const autoscaler = (words: string, ageS: number) =>
  custom(
    'autoscaling HorizontalPodAutoscaler',
    `ScalingActive False FailedGetResourceMetric ${words}`,
    ageS,
    { spec: { scaleTargetRef: { name: 'web' } } },
  );
const BAD_NODE = each((id) => app(id, ['n1 unready', 'n2']));

it.each<[string, Json, string]>([
  ['a Ready node whose pods fail', BAD_NODE, `PodsFailOnNode ${thrice('NotReady<n1')}`],
  [
    'the same with single replicas',
    each((id) => app(id, ['n1 unready'])),
    `PodsFailOnNode ${thrice('NotReady<n1')}`,
  ],
  [
    'a node without addresses (amazon-vpc-cni-k8s#59)',
    [each(withoutAddress), app('a/old', ['n1', 'n1', 'n1', 'n1'])],
    `PodsFailOnNode ${thrice('ContainerNotCreated<n1')}`,
  ],
  [
    'no addresses on any node',
    [each(withoutAddress), each((id) => withoutAddress(`${id}2`, 'n2'))],
    thrice('ContainerNotCreated ContainerNotCreated'),
  ],
  [
    'workloads that fail everywhere',
    each((id) => app(id, ['n1 unready', 'n3 unready'])),
    thrice('NotReady'),
  ],
  [
    'a node on which most pods work',
    [BAD_NODE, app('a/old', ['n1', 'n1', 'n1', 'n1'])],
    thrice('NotReady'),
  ],
  [
    'the word of one other namespace',
    [BAD_NODE.slice(0, 2), app('a/cart', ['n1 unready', 'n2'])],
    'PodsFailOnNode NotReady<n1 NotReady<n1 NotReady',
  ],
  [
    'nodes that are lost together',
    [node('n1', 'Ready Unknown', 300), node('n3', 'Ready Unknown', 290), app('a/web', ['n3 lost'])],
    'NodeNotReady NodeLost<n1',
  ],
  [
    'a node that joins',
    node('n3', 'Ready False', 200, { metadata: { creationTimestamp: ago(200) } }),
    '',
  ],
  ['a drained node that is shut down', node('n1', 'Ready Unknown', 600, cordoned), ''],
  ['the restart of a node with Docker', each(restarted), ''],
  ['the same exit code in one pod', restarted('a/web'), 'Crashing'],
  ['the HPA of pods that fail', [app('a/web', ['n1 unready']), autoscaler('', 600)], 'NotReady'],
  ['the HPA of new pods', autoscaler('no metrics returned', 100), ''],
  ['a full disk', node('n1', 'Ready True, DiskPressure True'), 'NodeUnhealthy'],
  [
    'conditions of k3s and EKS (k8sgpt#1166, #1461)',
    node('n1', 'Ready True, EtcdIsVoter True, KernelReady True'),
    '',
  ],
  [
    'a blocked drain',
    [node('n1', 'Ready True', DAY_S, cordoned), budget, app('a/web', ['n1'])],
    'DrainBlocked',
  ],
  [
    'a mere cordon',
    [node('n1', 'Ready True', DAY_S, cordoned), budget, each((id) => app(id, ['n1']))],
    '',
  ],
  [
    'two webhooks on one dead backend',
    [checker(), webhook('Mutating'), each(refused)],
    `WebhookUnavailable ${thrice('PodsNotCreated<policy')}`,
  ],
  [
    'an expired webhook (kubectl#1307)',
    [checker('n1'), each((id) => refused(id, 'x509: certificate has expired'))],
    `WebhookUnavailable ${thrice('PodsNotCreated<policy')}`,
  ],
  [
    'a refusal from before the backend returned',
    [checker('n1'), refused('a/web', 'no endpoints', 2 * DAY_S)],
    'PodsNotCreated',
  ],
  ['a webhook that may be skipped', webhook('Validating', { failurePolicy: 'Ignore' }), ''],
  [
    'a webhook whose namespace was not saved',
    webhook('Validating', { clientConfig: { service: { namespace: 'x', name: 'x' } } }),
    '',
  ],
  [
    'dead DNS, and an older fault',
    [
      app('a/old', ['n2 unready'], { ageS: 9_000 }),
      dns([]).map((own) => ({ ...own, status: conditions('Available True', 400) })),
      app('a/web', ['n1 unready']),
    ],
    'DnsUnavailable NotReady<kube-dns NotReady',
  ],
  [
    'a fault long after the DNS servers',
    [dns(['n2 unready'], 9_000), app('a/web', ['n1 unready'])],
    'DnsUnavailable NotReady NotReady',
  ],
  ['one of two DNS servers', dns(['n1 unready', 'n2']), 'NotReady'],
  [
    'the issuer behind a missing Secret',
    [
      app('a/web', ['n1 secretless']),
      certificate('Ready False DoesNotExist, Issuing True'),
      custom('cert-manager.io Issuer', 'Ready False ErrGetKeyPair'),
    ],
    'ConditionFailed ProgressOverdue<it ConfigMissing<it',
  ],
  [
    'an expired Certificate that is Ready (cert-manager#7895)',
    certificate('Ready True, Issuing True Renewing', {
      renewalTime: ago(DAY_S),
      notAfter: ago(60),
    }),
    'CertificateNotRenewed',
  ],
  [
    'a renewal that has just begun',
    certificate('Ready True', { renewalTime: ago(60), notAfter: ago(-DAY_S) }),
    '',
  ],
  ['an old attempt of what is Ready', [certificate('Ready True'), request], ''],
  [
    'the attempt of what has failed',
    [certificate('Ready False Failed'), request],
    'ConditionFailed',
  ],
  [
    'a namespace that waits for an API (containers-roadmap#1006)',
    [
      object('v1 Namespace', 'a', {
        ...deleted(900),
        status: conditions(
          'NamespaceDeletionDiscoveryFailure True DiscoveryFailed metrics.k8s.io/v1beta1: stale',
          900,
        ),
      }),
      object('apiregistration.k8s.io/v1 APIService', 'v1beta1.metrics.k8s.io', {
        status: conditions('Available False MissingEndpoints', 900),
      }),
      object('example.com/v1 Widget', 'a/it', deleted(900)),
    ],
    'ConditionFailed DeletionStuck<v1beta1.metrics.k8s.io',
  ],
  ['a namespace with a finalizer in its spec', terminating('example.com/hold'), 'DeletionStuck'],
  ['a namespace whose pods take their time', terminating('kubernetes'), ''],
  ['a deletion that has just begun', object('example.com/v1 Widget', 'a/it', deleted(100)), ''],
  ['a claim without its class', [claim, event(claim, 'ProvisioningFailed')], 'ClaimPending'],
  ['a claim that waits for a pod', [claim, event(claim, 'WaitForFirstConsumer')], ''],
  ['a claim without Events whose class is missing', classed('other'), 'ClaimPending'],
  [
    'a claim without Events whose class binds at once',
    classed('fast', 'Immediate'),
    'ClaimPending',
  ],
  ['a claim without Events whose class waits for a pod', classed('fast'), ''],
  ['a claim without Events whose class was not read', classed('other')[0], ''],
  [
    'a claim that cannot grow',
    { ...claim, status: conditions('ControllerResizeError True', 600) },
    'ConditionFailed',
  ],
  ['a machine that is being drained', object('karpenter.sh/v1 NodeClaim', 'it', deleted(900)), ''],
  [
    'a blocked drain without a date',
    [
      node('n1', 'Ready True', DAY_S, { spec: { unschedulable: true } }),
      budget,
      app('a/web', ['n1']),
    ],
    'DrainBlocked',
  ],
  ['a load balancer without an address', balancer(900), 'NoAddress'],
  ['a new load balancer', balancer(100), ''],
  ['a route without a workload', [ingress('a/web'), service('a/web')], 'NoBackend'],
  ['a route to a stopped workload', [ingress('a/web'), service('a/web'), app('a/web', [])], ''],
  [
    'Jobs that fail alike',
    ['x7k2p', 'bcdfg', '12'].map((end) => failedJob(`a/scan-${end}`)),
    'JobFailed',
  ],
  [
    'two different Jobs',
    ['users', 'orders'].map((end) => failedJob(`a/migrate-${end}`)),
    'JobFailed JobFailed',
  ],
])('%s', async (_, objects, expected) => {
  expect(await found(objects)).toBe(expected);
});

it('drains a bad node only if its pods have somewhere to go', async () => {
  const commands = async (other: Json) =>
    (await report([BAD_NODE, other])).problems[0]?.fix.commands;
  expect(await commands(node('n2'))).toEqual([
    'kubectl cordon node/n1',
    'kubectl drain node/n1 --ignore-daemonsets',
  ]);
  expect(await commands(node('n2', 'Ready True', DAY_S, cordoned))).toEqual([]);
});

it('leaves out the platform on request, and what does not concern the scanned namespace', async () => {
  const objects = [node('n3', 'Ready Unknown'), checker(), each(refused)];
  expect(await found(objects, { workloadsOnly: true })).toBe(thrice('PodsNotCreated'));
  expect(await found(objects, { namespace: 'a' })).toBe('WebhookUnavailable PodsNotCreated<policy');
});

it('finds the dead DNS behind the failures of one namespace', async () => {
  expect(await found([dns(['n2 unready']), app('a/web', ['n1 unready'])], { namespace: 'a' })).toBe(
    'DnsUnavailable NotReady<kube-dns',
  );
});

it('reads the custom kinds that it may, and names the others', async () => {
  const resources = ['widgets', 'gadgets'].map((name) => ({
    name,
    kind: 'Widget',
    namespaced: true,
    verbs: ['list', 'watch'],
  }));
  const transport = new CannedTransport(
    [{ in: 'widgets', object: custom('example.com Widget', 'Stalled True') }],
    [{ path: /gadgets/, code: 403, message: '' }],
    {
      '/apis': {
        groups: [
          { name: 'example.com', versions: [{ version: 'v1', groupVersion: 'example.com/v1' }] },
        ],
      },
      '/apis/example.com/v1': { resources },
    },
  );
  const { out, code } = await say(transport, ['scan', '-o', 'json'], { now: () => NOW_MS });
  expect([code, JSON.parse(out)]).toMatchObject([
    1,
    {
      problems: [{ workload: { kind: 'Widget' }, impact: { ready: 0, desired: 0 } }],
      unseen: [{ what: 'gadgets.example.com' }],
    },
  ]);
});

describe('a file', () => {
  const aliases = Array.from(
    { length: 10 },
    (_, at) => `a${at + 1}: &a${at + 1} [${`*a${at},`.repeat(10)}]`,
  );

  it.each([
    ['nested JSON', '['.repeat(100_000) + ']'.repeat(100_000), /100 levels/],
    ['nested YAML', `a: ${'['.repeat(500)}${']'.repeat(500)}`, /100 levels/],
    ['aliases of aliases', ['a0: &a0 1', ...aliases].join('\n'), /aliases/],
    ['a comma too many', '{\n"a": "b",\n}', /:3 is not valid JSON/],
    ['a secret without quotes', '{"a": hunter2}', /^(?!.*hunter).*not valid JSON/s],
    ['a secret that reads as an alias', 'a: *hunter2', /^(?!.*hunter).*not valid YAML/s],
    ['a missing comma', '{\n"a": "b"\n"c": 1\n}', /:3 is not valid JSON/],
    [
      'a pasted quote around a kind',
      'apiVersion: v1\nkind: \u201cPod\u201d\nmetadata: {name: a}\n',
      /typographic/,
    ],
  ])('with %s is refused', (_, text, message) => {
    expect(() => parseSaved('file', text)).toThrow(message);
  });

  it.each(['{a: 1}\n---\n{a: 1}', '{"a": 1}\n---\n{"a": 1}', '{"a": 1}\n{"a": 1}'])(
    'may be JSON, or YAML that begins like it: %j',
    (text) => expect(parseSaved('file', text).documents).toEqual([{ a: 1 }, { a: 1 }]),
  );

  it('may have any character in a value', () => {
    expect(
      parseSaved(
        'file',
        'apiVersion: v1\nkind: Pod\nmetadata:\n  annotations:\n    why: \u201cfix\u201d\n',
      ).documents,
    ).toHaveLength(1);
  });

  it.each([
    ['cluster-resources/pods/logs/a/web-0/app-previous.log', 'FATAL', ['FATAL']],
    ['namespaces/a/pods/web-0/app/app/logs/previous.log', 'FATAL', ['FATAL']],
    [
      'cluster-resources/pods/logs/a/web-0/app.log',
      'Request log error: no node',
      expect.any(String),
    ],
  ])('%s is the log of its container', async (path, text, expected) => {
    const folder = mkdtempSync(join(tmpdir(), 'bundle-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
    writeFileSync(join(folder, 'pods.json'), JSON.stringify(BASE));
    const { saved } = await readSaved([folder], undefined, () => undefined);
    expect(
      await saved.log({ namespace: 'a', pod: 'web-0', container: 'app', previous: true }),
    ).toEqual(expected);
  });
});
