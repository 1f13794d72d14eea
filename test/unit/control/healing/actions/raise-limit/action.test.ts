// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { known } from '../../../../../../src/base/domain/actions/fact.ts';
import { raiseLimit } from '../../../../../../src/control/healing/actions/raise-limit/action.ts';
import { resolveAndPreview } from '../../../../../../src/control/healing/execute/gather/preview.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';
import { actFacts } from '../../../safety/valid-input.ts';

const { ref } = actFacts.workload;
const resources = { limits: { memory: '256Mi' }, requests: { memory: '128Mi' } };
const spec = { containers: [{ name: 'proxy' }, { name: 'app', resources }] };
const FLUX = {
  managedFields: [
    {
      manager: 'kustomize-controller',
      operation: 'Apply',
      fieldsV1: { 'f:spec': { 'f:template': {} } },
    },
  ],
};
const OLD_KUBELET = { containerStatuses: [{ name: 'app' }] };

const decide = ({
  params = {},
  status,
  metadata,
  read,
  around,
  pods = 1,
  denied = null,
  ...rest
}: Json) => {
  const target = {
    ...actFacts.target,
    containers: [{ ...actFacts.target.containers[0]!, name: 'app', memoryLimitBytes: 2 ** 28 }],
  };
  const facts = {
    ...actFacts,
    params,
    target,
    peers: Array.from({ length: pods }, () => target),
    rawTarget: { spec, status: { containerStatuses: [{ name: 'app', resources }], ...status } },
    read: { workload: { metadata, spec: { template: { spec } } }, ...read },
    dependencies: { vpas: null, ...around },
    ...rest,
  };
  const { actFacts: chosen, objection }: Json = resolveAndPreview(
    raiseLimit,
    known(facts, 0, 'test'),
    denied,
  );
  return {
    outcome: objection.value?.reason ?? chosen.value.params.method,
    limit: raiseLimit.ownSpec!(chosen.value).raisedLimit!,
    intents: raiseLimit.intents(chosen.value),
  };
};

const quota = (key: string, freeMiB: number, more = {}) => ({
  spec: { hard: { [key]: `${1_000 + freeMiB}Mi` }, ...more },
  status: { used: { [key]: '1000Mi' } },
});

it('takes the highest limit that everything allows for all pods, or refuses', async () => {
  const mib = fc.integer({ min: 0, max: 900 });
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 4 }),
      fc.tuple(mib, mib, mib, mib),
      (pods, [ceiling, free, max, spare]) => {
        const { outcome, limit } = decide({
          pods,
          params: { maxMemory: `${200 + ceiling}Mi` },
          read: {
            quotas: [quota('limits.memory', free)],
            ranges: [
              { spec: { limits: [{ type: 'Container', max: { memory: `${256 + max}Mi` } }] } },
            ],
          },
          around: {
            node: { status: { allocatable: { memory: '10000Mi' } } },
            usage: { usage: { memory: `${9_000 - spare}Mi` } },
          },
        });
        const fits = (to: number) =>
          to <= Math.min(512, 200 + ceiling, 256 + max) &&
          pods * (to - 256) <= Math.min(free, spare);
        const to = Number.parseInt(limit.proposed, 10);
        expect(outcome).toBe(fits(269) ? 'InPlace' : 'NotResizable');
        if (outcome === 'InPlace') expect([fits(to), fits(to + 1)]).toEqual([true, false]);
      },
    ),
  );
});

const vpa = (more: object) => ({
  around: { vpas: { items: [{ spec: { targetRef: ref, ...more } }] } },
});
const vpaWith = (policy: object) =>
  vpa({ resourcePolicy: { containerPolicies: [{ containerName: '*', ...policy }] } });
const hpas = [
  {
    spec: {
      scaleTargetRef: ref,
      metrics: [{ resource: { name: 'memory', target: { type: 'Utilization' } } }],
    },
  },
];
const GUARANTEED = { status: { qosClass: 'Guaranteed' } };
const recorded = (current: string) => ({
  record: { ...actFacts.record, spec: { raisedLimit: { current, proposed: '512Mi' } } },
});

it.each([
  ['an old kubelet', { status: OLD_KUBELET }, 'Template'],
  ['a denied resize', { denied: 'no' }, 'Template'],
  [
    'a resize that the kubelet has refused',
    { history: [{ action: 'raiseLimit', reason: 'Refused', createdAtMs: 1, actedAtMs: 2 }] },
    'Template',
  ],
  ['Flux', { metadata: FLUX }, 'InPlace'],
  ['Flux and an old kubelet', { metadata: FLUX, status: OLD_KUBELET }, 'NotResizable'],
  [
    'Flux and the method Template',
    { metadata: FLUX, params: { method: 'Template' } },
    'NotResizable',
  ],
  [
    'an operator and an old kubelet',
    { metadata: { ownerReferences: [{ controller: true, uid: 'u' }] }, status: OLD_KUBELET },
    'NotResizable',
  ],
  ['a higher request with a surge', { ...GUARANTEED, denied: 'no' }, 'Template'],
  [
    'a higher request with Recreate',
    {
      ...GUARANTEED,
      denied: 'no',
      workload: { ...actFacts.workload, rollout: { strategy: 'Recreate' } },
    },
    'NotResizable',
  ],
  [
    'a resize that restarts',
    {
      rawTarget: {
        spec: {
          containers: [
            {
              name: 'app',
              resources,
              resizePolicy: [{ resourceName: 'memory', restartPolicy: 'RestartContainer' }],
            },
          ],
        },
        status: { containerStatuses: [{ name: 'app', resources }] },
      },
    },
    'Template',
  ],
  ['a VPA', vpa({}), 'OwnedByController'],
  ['a VPA for new pods', vpa({ updatePolicy: { updateMode: 'Initial' } }), 'OwnedByController'],
  ['VPAs that cannot be listed', { around: { vpas: undefined } }, 'OwnedByController'],
  ['a VPA that only recommends', vpa({ updatePolicy: { updateMode: 'Off' } }), 'InPlace'],
  ['a VPA for CPU', vpaWith({ controlledResources: ['cpu'] }), 'InPlace'],
  ['a VPA for requests', vpaWith({ controlledValues: 'RequestsOnly' }), 'InPlace'],
  [
    'that and a Guaranteed pod',
    { ...vpaWith({ controlledValues: 'RequestsOnly' }), ...GUARANTEED },
    'OwnedByController',
  ],
  ['an HPA', { read: { hpas } }, 'InPlace'],
  ['an HPA and a Guaranteed pod', { read: { hpas }, ...GUARANTEED }, 'NotResizable'],
  ['a full quota of requests', { read: { quotas: [quota('requests.memory', 0)] } }, 'InPlace'],
  [
    'that and a Guaranteed pod',
    { read: { quotas: [quota('memory', 0)] }, ...GUARANTEED },
    'NotResizable',
  ],
  [
    'a full quota of other pods',
    { read: { quotas: [quota('limits.memory', 0, { scopes: ['PriorityClass'] })] } },
    'InPlace',
  ],
  [
    'a quota without room for the surge',
    { read: { quotas: [quota('limits.memory', 256)] }, status: OLD_KUBELET },
    'NotResizable',
  ],
  [
    'a maximum ratio',
    { read: { ranges: [{ spec: { limits: [{ maxLimitRequestRatio: { memory: '2' } }] } }] } },
    'NotResizable',
  ],
  [
    'memory pressure',
    {
      around: {
        node: {
          status: {
            allocatable: { memory: '9Gi' },
            conditions: [{ type: 'MemoryPressure', status: 'True' }],
          },
        },
      },
    },
    'NotResizable',
  ],
  ['a limit that has changed since the request', recorded('200Mi'), 'TargetChanged'],
  [
    'a ceiling that was lowered since',
    { ...recorded('256Mi'), policyParams: { maxMemory: '400Mi' } },
    'NotResizable',
  ],
])('decides on %s', (_, situation, outcome) => {
  expect(decide(situation).outcome).toBe(outcome);
});

it('keeps a pod Guaranteed, and recognizes its write in canonical form', () => {
  const {
    intents: [intent],
    limit,
  } = decide({ ...GUARANTEED, params: { byPercent: 300 } });
  const raised = (memory: string, request = memory) => ({
    name: 'app',
    resources: { limits: { memory }, requests: { memory: request } },
  });
  const probe = (container: object) =>
    raiseLimit.probe(intent!, { metadata: actFacts.target, spec: { containers: [{}, container] } });
  expect([raised('1Gi'), raised('1Gi', '256Mi')].map(probe)).toEqual(['done', 'notDone']);
  expect(JSON.parse(limit.patch).spec.template.spec.containers).toEqual([raised('1024Mi')]);
});

it('prints no command for a field that Git owns', () => {
  const { owner, command } = decide({ metadata: FLUX }).limit;
  expect([owner, command]).toEqual(['Flux', undefined]);
});
