// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { actions } from '../../../src/control/healing/actions/index.ts';
import { CASE_TYPES } from '../../../src/control/investigator/case-file/gather.ts';
import { OPTIONAL, WATCHED } from '../../../src/kubernetes/cache/cluster-state.ts';
import { type Grant, LEASE_NAME, rbac } from '../../../src/operator/rbac.ts';

const everywhere = [...rbac.watched, ...rbac.cluster, ...rbac.everywhere];
const all = [...everywhere, ...rbac.own];

const isGranted = (
  rules: readonly Grant[],
  group: string,
  resource: string,
  verb: string,
): boolean =>
  rules.some(
    ({ apiGroups, resources, verbs }) =>
      apiGroups.includes(group) && resources.includes(resource) && verbs.includes(verb),
  );

describe('rbac', () => {
  it('lets everything that is watched be listed and watched', () => {
    const missing = [...WATCHED, ...OPTIONAL].filter(
      ({ group, resource }) =>
        !['list', 'watch'].every((verb) => isGranted(everywhere, group, resource, verb)),
    );
    expect(missing).toEqual([]);
  });

  it('adds for the model endpoint only what a case file lists, but not ConfigMaps', () => {
    const missing = CASE_TYPES.filter(
      ({ group, resource }) => !isGranted(rbac.watched, group, resource, 'list'),
    );
    expect(missing.map(({ resource }) => resource).sort()).toEqual([
      'configmaps',
      ...rbac.model.flatMap(({ resources }) => resources),
    ]);
  });

  it('holds every rule of every action', () => {
    const rules = actions.flatMap(({ rbac: rows }) => rows);
    expect(rules.length).toBeGreaterThan(0);
    for (const { apiGroups, resources, verbs } of rules) {
      for (const group of apiGroups) {
        for (const resource of resources) {
          for (const verb of verbs) {
            expect(isGranted(rbac.watched, group, resource, verb)).toBe(true);
          }
        }
      }
    }
  });

  it('grants nothing by a wildcard, no secrets, and no right to grant', () => {
    const words = all.flatMap(({ apiGroups, resources, verbs }) => [
      ...apiGroups,
      ...resources,
      ...verbs,
    ]);
    const never = ['*', 'secrets', 'configmaps', 'pods/exec', 'escalate', 'bind', 'impersonate'];
    expect(words.filter((word) => never.includes(word))).toEqual([]);
  });

  it('writes on pods of others what a resize and a restart need', () => {
    const onPods = everywhere.filter(({ resources }) =>
      resources.some((each) => /^pods/.test(each)),
    );
    const writes = onPods.flatMap(({ resources, verbs }) =>
      verbs
        .filter((verb) => !['get', 'list', 'watch'].includes(verb))
        .map((verb) => `${verb} ${resources[0]}`),
    );
    expect(writes).toEqual(['patch pods', 'create pods/eviction', 'patch pods/resize']);
  });

  it('limits the Lease and the own Deployment by name', () => {
    const leases = all.filter(({ resources }) => resources.includes('leases'));
    expect(leases).toMatchObject([
      { resourceNames: [LEASE_NAME], verbs: ['get', 'watch', 'create', 'update', 'patch'] },
    ]);
    const deployments = rbac.own.filter(({ resources }) => resources.includes('deployments'));
    expect(deployments).toMatchObject([{ resourceNames: [LEASE_NAME], verbs: ['get'] }]);
  });

  it('has one rule for each resource of a scope, and a reason for each', () => {
    for (const rules of Object.values(rbac)) {
      const keys = rules.map(({ apiGroups, resources }) => `${apiGroups} ${resources}`);
      expect(new Set(keys).size).toBe(keys.length);
      expect(rules.filter(({ why }) => why === '')).toEqual([]);
    }
  });
});
