// SPDX-License-Identifier: Apache-2.0
// Who may set `waive`, on a real API server with the admission policy that the chart renders.
import { beforeAll, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import {
  admissionPlace,
  checkAdmissionPolicy,
  waiverPolicy,
} from '../../../src/control/change/approval/admission-policy.ts';
import { CHART, mustHelm } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { apply, namespaceObject } from '../../rig/operator/objects.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const NAMESPACE = 'waivers';
const { place, specs } = waiverPolicy(admissionPlace(NAMESPACE, 'homeostat'));

let cluster: ControlPlane;

const policy = (waive: readonly string[], more: object = {}, kind = 'HealingPolicy') => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind,
  metadata: { name: NAMESPACE, ...(kind === 'HealingPolicy' && { namespace: NAMESPACE }) },
  spec: {
    mode: 'Auto',
    targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
    triggers: [{ name: 'down', unavailable: {} }],
    actions: [{ name: 'undo', revert: {}, waive }],
    ...more,
  },
});

/** Returns what the API server objects to; empty: nothing. */
const objection = async (groups: readonly string[], object: object): Promise<string> => {
  const named = ['edit', ...groups].map((each) => `${NAMESPACE}-${each}`);
  const kubeconfig = await cluster.kubeconfigFor({ user: named.join('.'), groups: named });
  const args = ['apply', '--server-side', '--force-conflicts', '--validate=false'];
  const input = JSON.stringify(object);
  const { code, stderr } = await cluster.kubectl([...args, '--dry-run=server', '-f', '-'], {
    input,
    kubeconfig,
  });
  return code === 0 ? '' : stderr;
};

const RBAC = 'rbac.authorization.k8s.io';

const grant = (group: string, resources: readonly string[], verbs: readonly string[]) => {
  const name = `${NAMESPACE}-${group}`;
  const common = {
    apiVersion: `${RBAC}/v1`,
    metadata: { name, ...(group !== 'edit' && { namespace: NAMESPACE }) },
  };
  const kind = group === 'edit' ? 'ClusterRole' : 'Role';
  return [
    { ...common, kind, rules: [{ apiGroups: ['', 'apps', 'homeostat.dev'], resources, verbs }] },
    {
      ...common,
      kind: `${kind}Binding`,
      roleRef: { apiGroup: RBAC, kind, name },
      subjects: [{ apiGroup: RBAC, kind: 'Group', name }],
    },
  ];
};

/** A waiver policy covers all namespaces, and a refusal names only one policy: that of an earlier file would hide ours. */
const deleteOtherWaiverPolicies = async (): Promise<void> => {
  const kinds = 'validatingadmissionpolicies,validatingadmissionpolicybindings';
  const { stdout } = await cluster.kubectl(['get', kinds, '--output=name']);
  const others = stdout.split('\n').filter((name) => name.endsWith('-waivers'));
  if (others.length > 0) await cluster.kubectl(['delete', ...others]);
};

beforeAll(async () => {
  cluster = await sharedControlPlane();
  const rendered = await mustHelm([
    'template',
    'homeostat',
    CHART,
    `--namespace=${NAMESPACE}`,
    '--kube-version=1.33.0',
    '--show-only=templates/approvals.yaml',
  ]);
  await deleteOtherWaiverPolicies();
  await apply(cluster, [
    namespaceObject(NAMESPACE),
    ...parseAllDocuments(rendered)
      .map((each) => each.toJS())
      .filter((each) => each?.metadata.name === place.name),
    ...grant('edit', ['healingpolicies', 'clusterhealingpolicies'], ['get', 'create', 'patch']),
    ...grant('approve', ['healingapprovals'], ['create']),
    ...grant(
      'write',
      ['configmaps', 'services', 'deployments', 'statefulsets', 'daemonsets'],
      ['patch'],
    ),
  ]);
  await cluster.waitFor('the admission policy and the roles are in force', async () => {
    const waiving = policy(['UndoesDeploy']);
    return (
      (await objection([], waiving)).includes(place.name) &&
      (await objection(['approve', 'write'], waiving)) === ''
    );
  });
}, 20 * 60_000);

it('is stored as the operator expects it', async () => {
  const [found, binding] = await Promise.all(
    ['policies', 'policybindings'].map(async (kind) => {
      const path = `/apis/admissionregistration.k8s.io/v1/validatingadmission${kind}/${place.name}`;
      return (await cluster.request('GET', path)).body;
    }),
  );
  expect(checkAdmissionPolicy(place, { policy: found, binding }, specs).kind).toBe('inForce');
});

it('lets only an approver set a waiver, and for a revert only one who may write its objects', async () => {
  expect(await objection([], policy([]))).toBe('');
  expect(await objection(['write'], policy(['TrialRestart']))).toContain('healingapprovals');
  expect(await objection(['approve'], policy(['TrialRestart']))).toBe('');
  expect(await objection(['approve'], policy(['UndoesDeploy']))).toContain('may not patch');
  const everywhere = policy(['UndoesDeploy'], { namespaceSelector: {} }, 'ClusterHealingPolicy');
  expect(await objection(['approve', 'write'], everywhere)).toContain('healingapprovals');
  const byAdmin = await cluster.kubectl(['create', '--dry-run=server', '--validate=false', '-f-'], {
    input: JSON.stringify(everywhere),
  });
  expect(byAdmin.code, byAdmin.stderr).toBe(0);
});

it('lets an editor hold a waiver back, but not extend it', async () => {
  const waive = ['UndoesDeploy'];
  await apply(cluster, [policy(waive)]);
  for (const allowed of [
    policy(waive, { suspend: true }),
    policy(waive, { mode: 'Approve' }),
    policy([]),
  ])
    expect(await objection([], allowed)).toBe('');
  const targets = [{ name: 'web', kind: 'Deployment', selector: {} }];
  expect(await objection([], policy(waive, { targets }))).toContain(place.name);
  await apply(cluster, [policy(waive, { mode: 'Approve' })]);
  expect(await objection([], policy(waive))).toContain(place.name);
});
