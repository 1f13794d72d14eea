// SPDX-License-Identifier: Apache-2.0
// A bad commit under an ApplicationSet and under an app of apps, with Argo CD's real controllers and real Gitea. The
// oracle is the audit log. The short form is test/contract/gitops/parents.test.ts.
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { at, listAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm, NAMESPACE } from '../../chart/helm.ts';
import { RULE, TOLERANT } from '../../contract/gitops/parent-model.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { applicationPath, startApplicationSets, startArgoCd } from '../../rig/gitops/argo-cd.ts';
import { startGitea } from '../../rig/gitops/gitea.ts';
import { bundleOperator } from '../../rig/operator/bundle-operator.ts';
import { ourObjects } from '../../rig/operator/objects.ts';
import { LiveShops } from '../revert/live-shops.ts';
import { DeployedShop, isChange, type Neighbours } from './deployed-shop.ts';
import { KilledOperator } from './killed-operator.ts';

const { ignoreDifferences, syncPolicy } = TOLERANT.Application;
const PARENTS = [
  { name: 'shop-set', kind: 'ApplicationSet', spec: TOLERANT.ApplicationSet },
  { name: 'shop-apps', kind: 'Application', spec: { ignoreDifferences, ...syncPolicy } },
] as const;
const DEPLOYED = ['good', 'bad'].map((tag) => `${tag} by argocd-application-controller`);

const GO_MOD = new URL('../../rig/toolchain/modules/argo-cd/go.mod', import.meta.url);
/** The controller cannot be built until its imports are pinned; test/rig/README.md has the command. */
const IS_PINNED = readFileSync(GO_MOD, 'utf8').includes('valyala/fasttemplate');

let cluster: ControlPlane;
let neighbours: Neighbours;
let operator: KilledOperator;

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'git-parents', kwok: true });
  const [main, gitea, argo] = await Promise.all([
    bundleOperator(cluster),
    startGitea(cluster),
    startArgoCd(cluster),
    cluster.addKwokNodes(2),
  ]);
  await startApplicationSets(cluster);
  neighbours = { cluster, gitea, argo };
  const values = '--set=replicas=0,rbac.rollback=true,gitops.argocd.suspendable={argocd/shop-*}';
  const install = ['install', 'homeostat', CHART, '-n', NAMESPACE, '--create-namespace', '--wait'];
  await mustHelm([...install, values], cluster.kubeconfigPath);
  operator = new KilledOperator(cluster, main);
  const names = PARENTS.flatMap(({ name }) => [name, `${name}-strict`]);
  await operator.start(gitea, names, ['--argocd-suspendable=argocd/shop-*']);
}, 60 * 60_000);

afterAll(async () => {
  await operator?.stop();
  await cluster?.stop();
});

const applicationOf = async ({ name }: DeployedShop) =>
  (await cluster.request('GET', applicationPath(name))).body;
const automatedOf = async (shop: DeployedShop) =>
  at(await applicationOf(shop), 'spec', 'syncPolicy', 'automated');

const merge = async (shop: DeployedShop): Promise<void> => {
  await shop.until('it has a pull request', ({ source }) => source?.pullRequest?.state === 'Open');
  const [pullRequest] = await shop.repository.pullRequests();
  await shop.repository.merge(pullRequest!.number);
  await shop.fetch();
  await shop.until('it is resolved', ({ state }) => state === 'Resolved');
  await neighbours.argo.ready(shop.name);
};

describe.runIf(IS_PINNED).each(PARENTS)('under an $kind', ({ name, kind, spec }) => {
  it('a bad commit is undone with one approval, and the sync resumes after the merge', async () => {
    const shop = new DeployedShop(neighbours, {
      name,
      kind: 'Application',
      parent: { kind, spec },
    });
    await shop.deploy();
    const before = await automatedOf(shop);
    await shop.release('bad');
    await new LiveShops(cluster).agree(name);
    await shop.until(
      'it is rolled back',
      ({ reason, source }) => reason === 'AwaitingRevert' && source?.pullRequest?.state === 'Open',
    );
    if (kind === 'Application') {
      const child = shop.application();
      const metadata = { ...child.metadata, labels: { team: 'shop' } };
      const commit = await shop.repository.commit('Label the Application', {
        'root/app.yaml': { ...child, metadata },
      });
      await neighbours.argo.refresh(`${name}-root`);
      await neighbours.argo.ready(`${name}-root`, commit);
    } else
      await cluster.waitFor(
        'the annotation is erased',
        async () =>
          !JSON.stringify(at(await applicationOf(shop), 'metadata', 'annotations') ?? {}).includes(
            'homeostat',
          ),
      );
    await shop.compare();
    expect(await automatedOf(shop)).toBeUndefined();
    await merge(shop);
    expect(await automatedOf(shop)).toEqual(before);
    expect((await shop.read()).actions).toMatchObject([
      { status: { phase: 'Succeeded', suspension: { reason: 'FixedInGit' } } },
    ]);
    expect(shop.templates(await cluster.audit.read())).toEqual([...DEPLOYED, 'good by homeostat']);
  });

  it('without its tolerance, the policy warns first, and nothing flaps', async () => {
    const shop = new DeployedShop(neighbours, {
      name: `${name}-strict`,
      kind: 'Application',
      parent: { kind, spec: {} },
    });
    await shop.deploy();
    await cluster.waitFor(
      'the policy has the lines to add',
      async () => {
        const [policy] = await ourObjects(cluster, 'healingpolicies', shop.name);
        return JSON.stringify(listAt(policy, 'status', 'conditions')).includes(
          `${RULE.jsonPointers}`,
        );
      },
      10 * 60_000,
    );
    await shop.release('bad');
    await shop.until('it is left to Git', ({ reason }) => reason === 'OwnedByGit');
    await merge(shop);
    const audit = await cluster.audit.read();
    expect(shop.templates(audit)).toEqual([...DEPLOYED, DEPLOYED[0]]);
    const patches = audit.filter(
      (each) => isChange(each) && each.verb === 'patch' && each.objectRef?.name === shop.name,
    );
    expect(patches.filter(({ user }) => user.username.endsWith(':homeostat'))).toEqual([]);
  });
});
