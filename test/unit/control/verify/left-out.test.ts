// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { verifyNamespace } from '../../../../src/control/verify/condition.ts';
import { checkManifests } from '../../../../src/control/verify/report.ts';
import {
  CIRCUMSTANCES,
  deployment,
  invariant,
  manifestsOf,
  policy,
  type Raw,
  reportOf,
  scalingPolicy,
  withMetadata,
} from '../../../fixtures/verified-objects.ts';

const web = deployment({ replicas: 3 });
const ARGO = { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' };
const rollout = (spec: object = {}): Raw => ({
  ...deployment({ name: 'other', replicas: 3, strategy: { canary: {} }, ...spec }),
  ...ARGO,
});
const agent = { ...web, kind: 'DaemonSet' };
const all = policy(web, {
  targets: [{ kind: 'Deployment' }, { kind: 'DaemonSet' }, ARGO].map((type) => ({
    ...type,
    name: type.kind.toLowerCase(),
    selector: {},
  })),
});
const reverting = policy(web, {
  triggers: [{ name: 'outage', unavailable: {} }],
  actions: [{ name: 'undo', revert: {} }],
});

it.each([
  ['a Rollout', true, [all, rollout()]],
  ['a DaemonSet of another namespace', true, [all, withMetadata(agent, { namespace: 'else' })]],
  ['a DaemonSet', false, [all, agent]],
  ['a workloadRef', false, [all, rollout({ template: undefined, workloadRef: { name: 'web' } })]],
  ['a placeholder', false, [all, rollout({ strategy: { canary: { maxSurge: '$SURGE' } } })]],
  ['autoscale beyond the model', true, [scalingPolicy(web, { maxReplicas: 1_001 })]],
  ['a revert under a rule', false, [reverting, invariant(web, { minReady: { replicas: 2 } })]],
])('with %s it holds: %s', (_, holds, objects) => {
  const manifests = manifestsOf([web, ...objects]);
  expect(reportOf(manifests).verdict).toBe(holds ? 'Holds' : 'Inconclusive');
  const conditions = verifyNamespace(
    { ...CIRCUMSTANCES, namespace: 'shop', manifests },
    { maxStates: 10_000, isOverdue: () => false },
  );
  expect([...conditions.values()].map((each) => each.holds === true)).toEqual([holds]);
});

it('names the policy whose step it has not explored', () => {
  expect(reportOf(manifestsOf([web, reverting])).workloads).toMatchObject([
    { notExplored: [{ object: { kind: 'HealingPolicy' } }] },
  ]);
});

it.each([
  ['shop', 1],
  ['else', 0],
])(
  'under a ClusterHealingPolicy for shop, a DaemonSet in %s leaves %i gaps',
  (namespace, count) => {
    const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } };
    const wide = {
      ...all,
      kind: 'ClusterHealingPolicy',
      spec: { ...Object(all).spec, namespaceSelector },
    };
    const manifests = manifestsOf([web, wide, withMetadata(agent, { namespace })]);
    const budget = { maxStates: 10_000, isOverdue: () => false };
    for (const isPartial of [true, false])
      expect(
        checkManifests(manifests, { ...CIRCUMSTANCES, isPartial }, budget).unchecked,
      ).toHaveLength(count);
  },
);

it.each([
  ['an equal copy', 0, deployment({ replicas: 3 })],
  ['a patch of another field', 0, { ...web, spec: { progressDeadlineSeconds: 60 } }],
  ['a smaller copy', 1, deployment({ replicas: 1 })],
  ['a patch of the replicas', 1, { ...web, spec: { replicas: 1 } }],
  ['another policy of the same name', 1, reverting],
])('beside %s the first counts, and %i values are named as not explored', (_, count, copy) => {
  const { verdict, workloads } = reportOf(manifestsOf([web, all, copy]));
  expect(verdict).toBe('Holds');
  expect(workloads[0]?.notExplored).toHaveLength(count);
});
