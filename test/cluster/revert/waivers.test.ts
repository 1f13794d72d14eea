// SPDX-License-Identifier: Apache-2.0
// Who may set `waive`, and who may propose, on a real API server with the admission policies that the chart renders.
import { beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import {
  admissionPlace,
  checkAdmissionPolicy,
  proposerPolicy,
} from '../../../src/control/change/approval/admission-policy.ts';
import { waiverPolicy } from '../../../src/control/change/approval/waiver-policy.ts';
import { CASE_TYPES } from '../../../src/control/investigator/case-file/gather.ts';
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

/** The objects of one name in a template of the chart. */
const render = async (template: string, name: string) => {
  const rendered = await mustHelm([
    'template',
    'homeostat',
    CHART,
    `--namespace=${NAMESPACE}`,
    '--kube-version=1.33.0',
    `--show-only=templates/${template}.yaml`,
  ]);
  return parseAllDocuments(rendered)
    .map((each) => each.toJS())
    .filter((each) => each?.metadata.name === name);
};

const storedState = async (expected: {
  place: typeof place;
  specs: { policy: object; binding: object };
}) => {
  const [found, binding] = await Promise.all(
    ['policies', 'policybindings'].map(async (kind) => {
      const path = `/apis/admissionregistration.k8s.io/v1/validatingadmission${kind}/${expected.place.name}`;
      return (await cluster.request('GET', path)).body;
    }),
  );
  return checkAdmissionPolicy(expected.place, { policy: found, binding }, expected.specs);
};

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await deleteOtherWaiverPolicies();
  await apply(cluster, [
    namespaceObject(NAMESPACE),
    ...(await render('approvals', place.name)),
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
  expect((await storedState({ place, specs })).kind).toBe('inForce');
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

describe('a waiver that an approver has held back', () => {
  const deny = { name: 'freeze', kind: 'deny', schedule: '0 0 * * *', duration: '23h' };
  const restart = { name: 'restart', restart: {}, mode: 'Approve' };
  const back = { name: 'back', rollback: {} };
  const undo = { name: 'undo', revert: {}, waive: ['UndoesDeploy', 'NotSideBySide'] };
  const held = { pauseRequests: ['alice'], windows: [deny], actions: [restart, back, undo] };
  const withSpec = (more: object) => policy([], { ...held, suspend: true, ...more });
  const withSteps = (...actions: readonly object[]) => withSpec({ actions });
  const withMetadata = (more: object) => {
    const { metadata, ...rest } = withSpec({});
    return { ...rest, metadata: { ...metadata, ...more } };
  };
  const confirmed = withMetadata({ annotations: { 'homeostat.dev/waivers-confirmed': 'uid' } });

  beforeAll(() => apply(cluster, [withSpec({})]));

  it.each<readonly [string, object]>([
    ['ends the suspension', withSpec({ suspend: false })],
    ['replaces a pause request', withSpec({ pauseRequests: ['bob'] })],
    ['shortens the window', withSpec({ windows: [{ ...deny, duration: '1h' }] })],
    ['raises the priority', withSpec({ priority: 1 })],
    ['loosens a safety limit', withSpec({ safety: { minHealthy: '1%' } })],
    ['adds a field', withSpec({ additive: true })],
    ['reorders the steps', withSteps(undo, restart, back)],
    ['removes an earlier step', withSteps(back, undo)],
    ['skips an earlier step', withSteps({ ...restart, mode: 'Observe' }, back, undo)],
    ['raises the mode of a step', withSteps({ ...restart, mode: 'Auto' }, back, undo)],
    ['changes a step', withSteps(restart, back, { ...undo, revert: { healthyFor: '1m' } })],
    ['confirms it', confirmed],
  ])('needs an approver for a change that %s', async (_, changed) => {
    expect(await objection([], changed)).toContain('may not create healingapprovals');
    expect(await objection(['approve', 'write'], changed)).toBe('');
  });

  it.each([
    [[{ op: 'remove', path: '/spec/windows' }]],
    [[{ op: 'remove', path: '/spec/pauseRequests/0' }]],
    [[{ op: 'remove', path: '/spec/actions/0/mode' }]],
  ])('needs an approver for %j', async (patch) => {
    const kubeconfig = await cluster.kubeconfigFor({ user: 'editor', groups: ['waivers-edit'] });
    const args = ['patch', 'healingpolicy', NAMESPACE, '-n', NAMESPACE, '--type=json'];
    const { stderr } = await cluster.kubectl([...args, '-p', JSON.stringify(patch)], {
      kubeconfig,
    });
    expect(stderr).toContain('may not create healingapprovals');
  });

  it.each<readonly [string, object]>([
    ['apply it unchanged', withSpec({})],
    ['label it', withMetadata({ labels: { team: 'a' }, annotations: { note: 'b' } })],
    ['add a pause request', withSpec({ pauseRequests: ['alice', 'bob'] })],
    ['lower its mode', withSpec({ mode: 'DryRun' })],
    ['make a step ask', withSteps(restart, { ...back, mode: 'Approve' }, undo)],
    ['switch the waived step off', withSteps(restart, back, { ...undo, mode: 'Observe' })],
    ['remove one waiver', withSteps(restart, back, { ...undo, waive: ['UndoesDeploy'] })],
  ])('lets an editor %s', async (_, changed) => {
    expect(await objection([], changed)).toBe('');
  });

  it('lets an editor apply a confirmation that is there already', async () => {
    await apply(cluster, [confirmed]);
    expect(await objection([], confirmed)).toBe('');
  });
});

describe("the chart's role for an agent", () => {
  const proposers = proposerPolicy(admissionPlace(NAMESPACE, 'homeostat'));
  const proposal = (proposer: string) => ({
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingProposal',
    metadata: { name: 'first', namespace: NAMESPACE },
    spec: {
      incidentRef: { name: 'web', uid: 'uid' },
      basis: 'basis',
      madeAt: '2026-06-01T12:00:00.000Z',
      entry: 'person',
      proposer,
      source: 'model',
      sentence: 'The volume is full.',
    },
  });
  const asAgent = async (args: readonly string[], object?: object) => {
    const kubeconfig = await cluster.kubeconfigFor({ user: 'agent', groups: [] });
    return cluster.kubectl(args, { kubeconfig, ...(object && { input: JSON.stringify(object) }) });
  };
  const create = (proposer: string, ...more: readonly string[]) =>
    asAgent(['create', '--validate=false', ...more, '-f', '-'], proposal(proposer));

  beforeAll(async () => {
    const name = `${NAMESPACE}-homeostat-proposer`;
    await apply(cluster, [
      ...(await render('approvals', proposers.place.name)),
      ...(await render('proposer-role', name)),
      {
        apiVersion: `${RBAC}/v1`,
        kind: 'RoleBinding',
        metadata: { name, namespace: NAMESPACE },
        roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name },
        subjects: [{ apiGroup: RBAC, kind: 'User', name: 'agent' }],
      },
    ]);
    await cluster.waitFor('the admission policy refuses another name', async () =>
      (await create('alice', '--dry-run=server')).stderr.includes('must be your own name: agent'),
    );
  });

  it('lets it propose in its own name, by the policy that the operator expects', async () => {
    expect(await create('agent')).toMatchObject({ code: 0 });
    const edit = ['patch', 'hprop', 'first', '-n', NAMESPACE, '--type=merge', '-p'];
    const { stderr } = await cluster.kubectl([...edit, '{"spec":{"entry":"nothing"}}']);
    expect(stderr).not.toBe('');
    expect(await storedState(proposers)).toMatchObject({ kind: 'inForce' });
  });

  it('lets it write nothing else, and read what a case file needs, but no Secret and no other namespace', async () => {
    const rulesIn = async (namespace: string): Promise<Record<string, string[]>[]> => {
      const review = {
        apiVersion: 'authorization.k8s.io/v1',
        kind: 'SelfSubjectRulesReview',
        spec: { namespace },
      };
      const { stdout } = await asAgent(['create', '--validate=false', '-ojson', '-f', '-'], review);
      return JSON.parse(stdout).status.resourceRules.filter(
        ({ resources }: { resources: string[] }) => !resources[0]?.startsWith('selfsubject'),
      );
    };
    const rules = await rulesIn(NAMESPACE);
    const writing = rules.filter(({ verbs }) => verbs?.some((verb) => !/^(get|list)$/.test(verb)));
    expect(writing).toMatchObject([
      { resources: ['healingproposals'], verbs: ['create', 'get', 'list'] },
    ]);
    expect(rules.flatMap(({ resources }) => resources)).not.toContain('secrets');
    const listed = rules.flatMap(({ apiGroups, resources = [], verbs }) =>
      verbs?.includes('list') ? resources.map((each) => `${apiGroups}/${each}`) : [],
    );
    expect(listed.toSorted()).toEqual(
      [
        ...CASE_TYPES.map(({ group, resource }) => `${group}/${resource}`),
        'homeostat.dev/healingproposals',
      ].sort(),
    );
    expect(await rulesIn('default')).toEqual([]);
  });
});
