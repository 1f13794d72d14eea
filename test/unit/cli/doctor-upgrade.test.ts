// SPDX-License-Identifier: Apache-2.0
// What `doctor` says about the version, the policies and the permissions of an installation.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { VERSION } from '../../../src/base/version.ts';
import type { Finding } from '../../../src/cli/doctor/check.ts';
import {
  admissionPlace,
  permissionPolicies,
} from '../../../src/control/change/approval/admission-policy.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import type { ApiRequest } from '../../../src/kubernetes/client/transport/transport.ts';
import { textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { type Canned, CannedTransport, say } from './canned-cluster.ts';

const RECOMMENDED = healingPolicySpecSchema.parse(
  parse(
    readFileSync(new URL('../../../examples/policies/recommended.yaml', import.meta.url), 'utf8'),
  ).spec,
);
const WITHOUT_REVERT = { ...RECOMMENDED, actions: [{ name: 'restart', restart: {} }] };
const COPY = { name: 'recommended', namespace: 'shop' };
const OF_CHART = {
  name: 'ops-recommended',
  namespace: 'shop',
  labels: { 'app.kubernetes.io/name': 'homeostat' },
  annotations: { 'meta.helm.sh/release-name': 'ops', 'meta.helm.sh/release-namespace': 'infra' },
};

const findings = async (about: string, object: Canned['object'], denied: string[] = []) => {
  const canned = new CannedTransport([{ in: 'healingpolicies', object }]);
  const request = async (sent: ApiRequest) => {
    const resource = textAt(sent.body, 'spec', 'resourceAttributes', 'resource');
    const body = { status: { allowed: !denied.includes(resource) } };
    return resource === '' ? canned.request(sent) : { status: 201, headers: {}, body };
  };
  const { out } = await say({ request, close: () => canned.close() }, ['doctor', '-ojson']);
  return (JSON.parse(out) as Finding[]).filter(({ says }) => says.includes(about));
};

it.each([
  [[], [], WITHOUT_REVERT],
  [[], ['fine'], RECOMMENDED],
  [['--revert-secret=homeostat-revert'], ['problem'], RECOMMENDED],
])(
  'says of reverts with the flags %j and no admission policy: %j (%#)',
  async (args, states, spec) => {
    const metadata = { ...OF_CHART, namespace: 'homeostat-system' };
    const cluster = new CannedTransport([
      { in: 'healingpolicies', object: { metadata: COPY, spec } },
      { in: 'pods', object: { metadata, spec: { containers: [{ args }] } } },
    ]);
    const all: Finding[] = JSON.parse((await say(cluster, ['doctor', '-ojson'])).out);
    expect(all.filter(({ says }) => says.startsWith('reverts')).map(({ state }) => state)).toEqual(
      states,
    );
  },
);

it.each([
  [1, 'memoryLeak', 'restartWorkload'],
  [0, 'errorRate', 'restartWorkload'],
  [1, 'crashLoop', 'restartWorkload'],
  [1, 'memoryLeak', 'raiseLimit'],
  [0, 'crashLoop', 'raiseLimit'],
])('has %i warnings if only %s can lead to %s', async (count, trigger, action) => {
  const spec = { triggers: [{ name: 'a', [trigger]: {} }], actions: [{ name: 'b', [action]: {} }] };
  expect(await findings(action, { metadata: COPY, spec })).toHaveLength(count);
});

it.each([
  [VERSION, 'fine'],
  ['0.0.9', 'problem'],
  ['99.0.0', 'problem'],
  [undefined, 'unknown'],
])('finds an operator of version %s: %s', async (installed, state) => {
  const labels = { 'app.kubernetes.io/version': installed };
  const metadata = { name: 'operator', namespace: 'homeostat-system', labels };
  const cluster = new CannedTransport([{ in: 'pods', object: { metadata } }]);
  const all: Finding[] = JSON.parse((await say(cluster, ['doctor', '-ojson'])).out);
  expect(all.filter(({ says }) => says.includes('version'))).toMatchObject([{ state }]);
});

it.each([
  [1, 'problem'],
  [2, 'fine'],
])('says of reverts with %i of their two admission policies: %s', async (count, state) => {
  const args = ['--revert-secret=homeostat-revert', '--lease-name=homeostat'];
  const policies = Object.values(
    permissionPolicies(admissionPlace('homeostat-system', 'homeostat')),
  );
  const cluster = new CannedTransport([
    { in: 'healingpolicies', object: { metadata: COPY, spec: RECOMMENDED } },
    {
      in: 'pods',
      object: {
        metadata: { ...OF_CHART, namespace: 'homeostat-system' },
        spec: { containers: [{ args }] },
      },
    },
    ...policies.slice(0, count).flatMap(({ place: { name }, specs }) => {
      const metadata = { name, creationTimestamp: '2026-01-01T00:00:00Z' };
      return [
        { in: 'validatingadmissionpolicies', object: { metadata, spec: specs.policy } },
        { in: 'validatingadmissionpolicybindings', object: { metadata, spec: specs.binding } },
      ];
    }),
  ]);
  const all: Finding[] = JSON.parse((await say(cluster, ['doctor', '-ojson'])).out);
  expect(all.filter(({ says }) => says.startsWith('reverts'))).toMatchObject([{ state }]);
});

it.each(['jobs', 'limitranges', 'incidents'])(
  'has a problem with roles that lack %s',
  async (denied) => {
    expect(await findings('the operator may not', { metadata: COPY }, [denied])).toMatchObject([
      { state: 'problem', mend: [expect.stringContaining('manifests permissions')] },
    ]);
  },
);

it.each([
  ['DryRun', RECOMMENDED, OF_CHART, ['offerFixes=true']],
  ['Approve', RECOMMENDED, OF_CHART, ['revert.enabled=true,rbac.rollback=true']],
  ['Auto', RECOMMENDED, OF_CHART, ['revert.enabled=true']],
  ['Auto', WITHOUT_REVERT, OF_CHART, []],
  ['Observe', RECOMMENDED, OF_CHART, []],
  ['DryRun', RECOMMENDED, COPY, []],
])(
  'gives a next step that makes nothing automatic: %s (%#)',
  async (mode, spec, metadata, values) => {
    const found = await findings('next step', { metadata, spec: { ...spec, mode } });
    expect(found.filter(({ state }) => state !== 'note')).toEqual([]);
    expect(found.flatMap(({ mend }) => mend)).toEqual(
      values.map(
        (each) => `helm upgrade ops charts/homeostat -n infra --reuse-values --set ${each}`,
      ),
    );
  },
);

it.each([
  [[], 1],
  [[{ path: /healingpolicies/, code: 403, message: 'forbidden' }], 0],
])('asks for a policy only if it knows that there is none (%#)', async (refusals, count) => {
  const all: Finding[] = JSON.parse(
    (await say(new CannedTransport([], refusals), ['doctor', '-ojson'])).out,
  );
  expect(all.filter(({ says }) => says.includes('without a policy'))).toHaveLength(count);
});

it('goes by the newest pod while an upgrade rolls out', async () => {
  const pods = [[], ['--revert-secret=homeostat-revert']].map((args, at) => {
    const own = {
      name: `pod-${at}`,
      namespace: 'homeostat-system',
      creationTimestamp: `2026-01-01T00:0${at}:00Z`,
    };
    return {
      in: 'pods',
      object: { metadata: { ...OF_CHART, ...own }, spec: { containers: [{ args }] } },
    };
  });
  const policy = { metadata: OF_CHART, spec: { ...RECOMMENDED, mode: 'Approve' } };
  const asksForReverts = async (count: number) => {
    const cluster = new CannedTransport([
      { in: 'healingpolicies', object: policy },
      ...pods.slice(0, count),
    ]);
    return (await say(cluster, ['doctor'])).out.includes('next step');
  };
  expect([await asksForReverts(1), await asksForReverts(2)]).toEqual([true, false]);
});

it.each([
  ['security.openshift.io', 'delete', 1],
  ['security.openshift.io', 'none', 0],
  ['example.com', 'delete', 0],
])(
  'with the API group %s and no verb %s, advises `rbac.podOwners` %i times',
  async (name, denied, count) => {
    const canned = new CannedTransport([]);
    const request = async (sent: ApiRequest) => {
      const verb = textAt(sent.body, 'spec', 'resourceAttributes', 'verb');
      const body = { name, status: { allowed: verb !== denied } };
      return verb || sent.path === `/apis/${name}`
        ? { status: 200, headers: {}, body }
        : canned.request(sent);
    };
    const { out } = await say({ request, close: () => canned.close() }, ['doctor', '-ojson']);
    expect(out.match(/rbac\.podOwners/g) ?? []).toHaveLength(count);
  },
);

it.each([
  ['OwnerReferencesPermissionEnforcement', true],
  ['NodeRestriction', false],
])(
  'with the admission plugin %s in the metrics, advises `rbac.podOwners`: %s',
  async (name, isAdvised) => {
    const canned = new CannedTransport([]);
    const body = `apiserver_admission_controller_admission_duration_seconds_count{name="${name}"} 7`;
    const request = async (sent: ApiRequest) =>
      sent.path === '/metrics' ? { status: 200, headers: {}, body } : canned.request(sent);
    const { out } = await say({ request, close: () => canned.close() }, ['doctor', '-ojson']);
    expect(out.includes('rbac.podOwners')).toBe(isAdvised);
  },
);

const ROLLBACK = 'may not patch deployments.apps: `--set rbac.rollback=true`';

it.each([
  [OF_CHART, 'DryRun', ROLLBACK, []],
  [OF_CHART, 'DryRun', `may not evict; ${ROLLBACK}`, [false]],
  [OF_CHART, 'Observe', ROLLBACK, [true]],
  [COPY, 'DryRun', ROLLBACK, [true]],
])(
  'advises `rbac.rollback` only where `offerFixes` is not the next step (%#)',
  async (metadata, mode, message, advises) => {
    const status = { conditions: [{ type: 'PermittedToAct', status: 'False', message }] };
    const found = await findings('may not', { metadata, spec: { ...RECOMMENDED, mode }, status });
    expect(found.map(({ says }) => says.includes('rbac.rollback'))).toEqual(advises);
  },
);

it.each([
  [0, 2, ['warning']],
  [0, 1, []],
  [1, 2, []],
])(
  'names the targets of a policy with %i workloads in generation %i of 2: %j',
  async (workloads, observedGeneration, states) => {
    const targets = [
      { kind: 'Deployment', selector: { matchLabels: { app: 'wbe' } } },
      { kind: 'StatefulSet', resourceName: 'db' },
    ];
    const object = {
      metadata: { name: 'typo', namespace: 'shop', generation: 2 },
      spec: { targets },
      status: {
        observedGeneration,
        targets: { workloads, pods: 0 },
        conditions: [{ type: 'Ready', status: 'True' }],
      },
    };
    const says = expect.stringMatching(/app=wbe.*StatefulSet db/);
    expect(await findings('shop/typo', object)).toEqual(states.map((state) => ({ state, says })));
    expect(await findings('must first watch', object)).toHaveLength(1 - states.length);
  },
);
