// SPDX-License-Identifier: Apache-2.0
// A bad commit under an ApplicationSet and under an app of apps, with Argo CD's real controllers and real Gitea. Argo CD
// installs Homeostat from the manual's example. The oracle is the audit log. The short form is
// test/contract/gitops/parents.test.ts.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { at } from '../../../src/kubernetes/objects/raw-json.ts';
import { addArgoCd } from '../../chart/argocd-stage.ts';
import { chartRepository, exampleObjects } from '../../chart/gitops-stage.ts';
import { NAMESPACE } from '../../chart/helm.ts';
import { TOLERANT } from '../../contract/gitops/parent-model.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { applicationPath, startApplicationSets } from '../../rig/gitops/argo-cd.ts';
import { applyObjects, kubectlOrThrow } from '../../rig/gitops/controller.ts';
import { bundleOperator } from '../../rig/operator/bundle-operator.ts';
import { ChildShop } from './child-shop.ts';
import type { Neighbours } from './deployed-shop.ts';
import { KilledOperator } from './killed-operator.ts';

vi.setConfig({ maxConcurrency: 16 });

const { ignoreDifferences, syncPolicy } = TOLERANT.Application;
const PARENTS = [
  { id: 'set', kind: 'ApplicationSet', spec: TOLERANT.ApplicationSet },
  { id: 'apps', kind: 'Application', spec: { ignoreDifferences, ...syncPolicy } },
] as const;
const CASES = ['advised', 'options', 'strict', 'lost', 'manual'];
const SYNC_OPTIONS = { ssa: 'ServerSideApply=true', replace: 'Replace=true' };
const NAMES = [
  ...PARENTS.flatMap(({ id }) => CASES.map((each) => `${id}-${each}`)),
  ...Object.keys(SYNC_OPTIONS),
  'values',
].map((each) => `shop-${each}`);
const [GOOD, BAD] = ['good', 'bad'].map((tag) => `${tag} by argocd-application-controller`);

let cluster: ControlPlane;
let neighbours: Neighbours;
let operator: KilledOperator;

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'git-parents', kwok: true });
  const kubectl = (...args: readonly string[]) => kubectlOrThrow(cluster, args);
  const [main, argo] = await Promise.all([
    bundleOperator(cluster),
    addArgoCd({ cluster, kubectl }),
    cluster.addKwokNodes(2),
  ]);
  await startApplicationSets(cluster);
  neighbours = { cluster, gitea: argo.gitea, argo };
  const { url } = await chartRepository(argo.gitea);
  const [install] = await exampleObjects('argocd/with-fixes.yaml', url);
  install.spec.source.targetRevision = 'v0.2.0';
  install.spec.source.helm.valuesObject.gitops.argocd.suspendable = ['argocd/shop-*'];
  await applyObjects(cluster, install);
  await argo.until('homeostat', ({ operationState, conditions }) =>
    expect(operationState, JSON.stringify(conditions)).toMatchObject({ phase: 'Succeeded' }),
  );
  // The chart's pods run nothing on simulated nodes, so the operator runs beside them, with their account.
  const args = await kubectl('get', 'deploy/homeostat', '-n', NAMESPACE, '-o=jsonpath={..args[*]}');
  operator = new KilledOperator(cluster, main);
  await operator.start(
    argo.gitea,
    NAMES,
    args.split(' ').filter((each) => /^--(argocd|revert|max-mode)/.test(each)),
  );
}, 60 * 60_000);

afterAll(async () => {
  await operator?.stop();
  await cluster?.stop();
});

const deployed = async (options: ConstructorParameters<typeof ChildShop>[1]) => {
  const shop = new ChildShop(neighbours, options);
  await shop.deploy();
  return shop;
};

const resolved = (shop: ChildShop) =>
  shop.until('it is resolved', ({ state }) => state === 'Resolved');

const heal = async (shop: ChildShop, erasesAnnotation: boolean): Promise<void> => {
  const before = await shop.automated();
  await shop.undo();
  await shop.relabel('during');
  await shop.compare();
  const annotations = JSON.stringify((await shop.child('metadata', 'annotations')) ?? {});
  expect(annotations.includes('suspended.homeostat.dev')).toBe(!erasesAnnotation);
  await shop.merge();
  expect(await resolved(shop)).toMatchObject({ outcome: 'Healed' });
  await shop.relabel('after');
  await neighbours.argo.ready(shop.name);
  expect(await shop.automated()).toEqual(before);
  expect(await shop.read()).toMatchObject({
    incidents: [{}],
    actions: [{ status: { suspension: { state: 'Resumed', reason: 'FixedInGit' } } }],
  });
  expect(await shop.switches()).toEqual(['off by homeostat', 'on by homeostat']);
  expect(shop.templates(await cluster.audit.read())).toEqual([GOOD, BAD, 'good by homeostat']);
};

describe.concurrent.each(PARENTS)('under an $kind', ({ id, ...parent }) => {
  const isSet = parent.kind === 'ApplicationSet';
  const strict = { ...parent, spec: {} };

  it('with the lines that `doctor` prints, the recommended policy undoes a bad commit and resumes', async () => {
    const shop = await deployed({
      name: `shop-${id}-advised`,
      parent: strict,
      usesClusterPolicy: true,
    });
    await shop.patchParent(await shop.advice());
    await heal(shop, isSet);
  });

  // Argo CD removes a `syncPolicy` that has nothing else, so that is another case.
  it('so does a policy in mode Auto, after one approval, for a child with sync options', async () => {
    const spec = { syncOptions: ['CreateNamespace=true'] };
    await heal(await deployed({ name: `shop-${id}-options`, parent, spec }), isSet);
  });

  it('without its tolerance, nothing flaps', async () => {
    const shop = await deployed({ name: `shop-${id}-strict`, parent: strict });
    await shop.release('bad');
    await shop.until('it is left to Git', ({ reason }) => reason === 'OwnedByGit');
    await shop.merge();
    await resolved(shop);
    expect(shop.templates(await cluster.audit.read())).toEqual([GOOD, BAD, GOOD]);
    expect(await shop.switches()).toEqual([]);
  });

  it('if it restores the sync after all, the Incident is escalated, and nothing flaps', async () => {
    const shop = await deployed({ name: `shop-${id}-lost`, parent });
    await shop.undo();
    await shop.until('it is verified', ({ reason }) => reason === 'AwaitingRevert');
    await shop.patchParent({ [Object.keys(parent.spec)[0]!]: null });
    await shop.until(
      'it is escalated',
      ({ state, reason }) => state === 'Escalated' && reason === 'RestoredByParent',
    );
    await cluster.waitFor('the bad release is back', async () =>
      JSON.stringify(at(await cluster.request('GET', shop.path), 'body', 'spec')).includes(
        'web:bad',
      ),
    );
    await shop.merge();
    await resolved(shop);
    expect((await shop.read()).incidents.map(({ status }) => status?.outcome)).toEqual([
      'FixedBySomeone',
    ]);
    expect(shop.templates(await cluster.audit.read())).toEqual([
      GOOD,
      BAD,
      'good by homeostat',
      BAD,
      GOOD,
    ]);
    expect(await shop.switches()).toEqual([
      'off by homeostat',
      expect.stringMatching(/^on by argocd/),
    ]);
  });

  it('a sync that a user switches off while the request waits stays off', async () => {
    const shop = await deployed({ name: `shop-${id}-manual`, parent });
    await shop.release('bad');
    await shop.until('approval is requested', ({ reason }) => reason === 'AwaitingApproval');
    await cluster.request('PATCH', applicationPath(shop.name), {
      spec: { syncPolicy: { automated: null } },
    });
    await shop.approve();
    await shop.merge();
    await cluster.request('PATCH', applicationPath(shop.name), { operation: { sync: {} } });
    await resolved(shop);
    expect(await shop.switches()).toEqual([expect.stringMatching(/^off by (?!homeostat$)/)]);
  });
});

describe.concurrent('under an app of apps', () => {
  it.each(Object.entries(SYNC_OPTIONS))(
    'that syncs by %s, with a rule for any group',
    async (id, option) => {
      const rule = { ...ignoreDifferences[0], group: '*', namespace: 'argocd' };
      const spec = { ignoreDifferences: [rule], syncOptions: [...syncPolicy.syncOptions, option] };
      await heal(
        await deployed({ name: `shop-${id}`, parent: { kind: 'Application', spec } }),
        id === 'replace',
      );
    },
  );

  it("a commit to the child's Helm values is undone, and gets its pull request", async () => {
    const shop = await deployed({
      name: 'shop-values',
      parent: { ...PARENTS[1], hasValues: true },
    });
    await shop.undo();
    const other = await shop.repository.commit('Add a README', { 'README.md': 'Shop' });
    await shop.fetch();
    await shop.until('the other commit is found to be no fix', ({ message = '' }) =>
      message.includes(other.slice(0, 12)),
    );
    await shop.merge();
    expect(await resolved(shop)).toMatchObject({
      outcome: 'Healed',
      source: { parent: { name: 'shop-values-root' } },
    });
    expect(await shop.repository.git('diff', '--name-only', shop.goodRevision)).toBe('README.md');
    await neighbours.argo.ready(shop.name);
    expect(await shop.switches()).toEqual(['off by homeostat', 'on by homeostat']);
    expect(shop.templates(await cluster.audit.read())).toEqual([GOOD, BAD, 'good by homeostat']);
  });
});

it("Homeostat's own Application is still Synced and Healthy", async () => {
  await neighbours.argo.refresh('homeostat');
  await neighbours.argo.ready('homeostat');
});
