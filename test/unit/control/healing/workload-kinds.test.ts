// SPDX-License-Identifier: Apache-2.0
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { targetSchema } from '../../../../src/api/target-schema.ts';
import { isSelected } from '../../../../src/api/workload-selection.ts';
import {
  WATCHED_KINDS,
  WORKLOAD_KINDS,
} from '../../../../src/base/domain/cluster/workload-kinds.ts';
import { rollback } from '../../../../src/control/healing/actions/undo/rollback/action.ts';
import { ClusterIndex } from '../../../../src/kubernetes/cache/cluster-index.ts';
import { OPTIONAL, WATCHED } from '../../../../src/kubernetes/cache/cluster-state.ts';
import { rbac } from '../../../../src/operator/rbac.ts';
import { manifestsOf, policy, reportOf, statefulSet } from '../../../fixtures/verified-objects.ts';

/** These read manifests or templates as users write them, or are about one kind by definition. */
const MAY_NAME_KINDS =
  /^(verify|expression|quorum)\/|(scope\/neighbours|find-release|samples)\.ts$/;

it('control/ asks what a kind of workload can do, and does not name it', () => {
  const cwd = join(import.meta.dirname, '../../../../src/control');
  // `Rollout` is also a kind of fault.
  const names = WATCHED_KINDS.map(({ kind }) =>
    kind === 'Rollout' ? "(ref|workload)\\.kind [!=]== 'Rollout'" : `'${kind}'`,
  );
  const pattern = new RegExp(names.join('|'));
  const files = globSync('**/*.ts', { cwd }).filter((file) => !MAY_NAME_KINDS.test(file));
  expect(files.length).toBeGreaterThan(100);
  expect(files.filter((file) => pattern.test(readFileSync(join(cwd, file), 'utf8')))).toEqual([]);
});

it.each(WATCHED_KINDS)(
  'the registry alone makes $kind a target that is watched',
  ({ group, version, kind, resource }) => {
    const target = targetSchema.parse({
      name: 'all',
      apiVersion: `${group}/${version}`,
      kind,
      selector: {},
    });
    expect([...WATCHED, ...OPTIONAL].map((each) => each.resource)).toContain(resource);
    expect(
      rbac.watched
        .filter(({ resources }) => resources.includes(resource))
        .flatMap(({ verbs }) => verbs),
    ).toContain('watch');
    const index = new ClusterIndex();
    const metadata = { namespace: 'shop', name: 'web', uid: 'web', resourceVersion: '1' };
    index.apply({ ...metadata, resource, object: { metadata } });
    expect(index.allWorkloads('shop').filter((each) => isSelected(target, each))).toHaveLength(1);
  },
);

it.each(WORKLOAD_KINDS)(
  '$kind may be rolled back, and verify explores or names it',
  ({ group, version, kind, resource }) => {
    expect(rollback.rbacOnRequest).toContainEqual({
      apiGroups: [group],
      resources: expect.arrayContaining([resource]),
      verbs: ['patch'],
    });
    const type = { apiVersion: `${group}/${version}`, kind };
    const set = { ...statefulSet({ replicas: 3 }), ...type };
    const own = policy(set, { targets: [{ name: 'all', ...type, selector: {} }] });
    const { workloads, unchecked } = reportOf(manifestsOf([set, own]));
    expect(unchecked.map(({ cause }) => cause)).toEqual(
      workloads[0]?.isAssumed ? ['Unreadable'] : [],
    );
  },
);

it.each([
  [0, 1],
  [1, 0],
])(
  'a pod whose owner has the uid of a workload elsewhere does not displace it: %i, %i',
  (...order) => {
    const common = { name: 'web', resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z' };
    const ownerReferences = [
      { apiVersion: 'a.io/v1', kind: 'Db', name: 'db', uid: 'web', controller: true },
    ];
    const objects = [
      ['deployments', { ...common, namespace: 'shop', uid: 'web' }],
      ['pods', { ...common, namespace: 'copy', uid: 'pod', ownerReferences }],
    ] as const;
    const index = new ClusterIndex();
    for (const [resource, metadata] of order.map((each) => objects[each]!)) {
      index.apply({ ...metadata, resource, object: { metadata } });
      index.allWorkloads(metadata.namespace);
    }
    expect(index.takeChanges().workloads.get('web')?.ref.namespace).toBe('shop');
    expect(index.podsOf('web')).toEqual([]);
    expect(index.allWorkloads('copy')).toEqual([]);
  },
);

it.each([
  ['Deployment', 0],
  ['DaemonSet', 1],
])('verify lists a policy that also selects a %s as unchecked %i times', (kind, count) => {
  const set = statefulSet({ replicas: 3 });
  const targets = ['StatefulSet', kind].map((each) => ({
    name: each.toLowerCase(),
    kind: each,
    selector: {},
  }));
  expect(
    reportOf(manifestsOf([set, { ...set, kind }, policy(set, { targets })])).unchecked,
  ).toHaveLength(count);
});

it.each([
  ['memoryLeak', 'revert', true],
  ['unavailable', 'revert', false],
  ['unavailable', 'restart', false],
])('verify says that with the trigger %s a %s never runs: %s', (trigger, action, isDead) => {
  const set = statefulSet({ replicas: 3 });
  const own = policy(set, {
    triggers: [{ name: 'a', [trigger]: {} }],
    actions: [{ name: 'b', [action]: {} }],
  });
  expect(reportOf(manifestsOf([set, own])).findings.some(({ rule }) => rule === 'NeverFires')).toBe(
    isDead,
  );
});
