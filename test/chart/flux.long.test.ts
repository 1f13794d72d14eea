// SPDX-License-Identifier: Apache-2.0
// The files of examples/flux with the real Flux: Homeostat is installed, upgraded and uninstalled, and a
// Kustomization that waits sees which of our objects work.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { applyObjects, namespaceNamed } from '../rig/gitops/controller.ts';
import {
  type Flux,
  type FluxStatus,
  fluxPath,
  gitRepository,
  startFlux,
} from '../rig/gitops/flux.ts';
import { type Gitea, startGitea } from '../rig/gitops/gitea.ts';
import {
  broken,
  chartRepository,
  exampleObjects,
  filesOf,
  NEW_CRD,
  NOWHERE,
  SHOP,
  type SimulatedStage,
  startSimulatedStage,
  VALID,
  workload,
} from './gitops-stage.ts';
import { NAMESPACE } from './helm.ts';

describe('Flux', () => {
  let stage: SimulatedStage;
  let flux: Flux;
  let gitea: Gitea;
  let installation: Awaited<ReturnType<typeof exampleObjects>>;

  beforeAll(async () => {
    stage = await startSimulatedStage();
    void stage.main();
    [gitea, flux] = await Promise.all([
      startGitea(stage.cluster),
      startFlux(stage.cluster, { helm: true }),
    ]);
    installation = await exampleObjects('flux/homeostat.yaml', (await chartRepository(gitea)).url);
  }, 60 * 60_000);

  afterAll(() => stage?.stop());

  const crds = () => stage.kubectl('get', 'crds', '-o', 'name');

  const released = (version: string) =>
    stage.cluster.waitFor(`${version} is released`, async () => {
      const path = fluxPath(installation[2]);
      const status = await flux.ready(installation[2]);
      const { body } = await stage.cluster.request<{
        status: { history: { chartVersion: string; status: string }[] };
      }>('GET', path);
      const [newest] = body.status.history;
      return (
        newest?.chartVersion.startsWith(`${version}+`) && newest.status === 'deployed' && status
      );
    });

  it('installs and upgrades Homeostat with its CRDs, and finds no drift', async () => {
    const { cluster, kubectl } = stage;
    const [, source, release] = installation;
    // The next cases have policies of their own, and the last one has the recommended policy.
    release.spec.values.recommendedPolicy = { enabled: false };
    await applyObjects(cluster, ...installation);
    await released('0.1.0');
    expect(await crds()).not.toContain(NEW_CRD);
    await applyObjects(cluster, { ...source, spec: { ...source.spec, ref: { tag: 'v0.2.0' } } });
    await Promise.all([released('0.2.0'), stage.startOperator()]);
    expect(await crds()).toContain(NEW_CRD);
    await flux.reconcile(release);
    expect(
      await kubectl('get', 'events', '-n', NAMESPACE, '-o=jsonpath={.items[*].reason}'),
    ).not.toContain('Drift');
  });

  it('sees valid objects ready, also beside an ill workload, and broken ones failed', async () => {
    const { cluster, kubectl } = stage;
    const ill = workload('ill', 'good');
    Object.assign(ill.spec.template.spec, NOWHERE);
    const repository = await gitea.createRepository('cluster', filesOf('policies', VALID));
    const source = gitRepository('flux-system', 'flux-system', repository.url);
    const [policies] = await exampleObjects('flux/policies.yaml');
    await applyObjects(cluster, ill, namespaceNamed('flux-system'), source, policies);
    await flux.ready(policies);
    await kubectl(
      'wait',
      '--for=condition=Holds=false',
      'invariantspec/violated',
      '-n',
      SHOP,
      '--timeout=5m',
    );
    await kubectl(
      'wait',
      '--for=condition=Ready',
      'hpol,chpol,invariantspecs',
      '--all',
      '-n',
      SHOP,
    );
    expect((await flux.reconcile(policies)).conditions).toContainEqual(
      expect.objectContaining({ type: 'Healthy', status: 'True' }),
    );

    // One Kustomization for each, because Flux stops at the first that fails.
    const objects = broken('kustomize-controller');
    const files = Object.assign({}, ...objects.map((each) => filesOf(each.kind, [each])));
    await repository.commit('broken', files);
    await flux.reconcile(source);
    const appliers = objects.map(({ kind }) => ({
      ...policies,
      metadata: { ...policies.metadata, name: kind.toLowerCase() },
      spec: { ...policies.spec, path: kind, retryInterval: '10m' },
    }));
    await applyObjects(cluster, ...appliers);
    for (const applier of appliers) {
      await cluster.waitFor(`${applier.metadata.name} has failed`, async () => {
        const { body } = await cluster.request<{ status: FluxStatus }>('GET', fluxPath(applier));
        // Only its message says that Flux did not just time out.
        expect(body.status.conditions?.find(({ type }) => type === 'Ready')).toMatchObject({
          reason: 'HealthCheckFailed',
          message: expect.stringContaining("broken status: 'Failed'"),
        });
        return true;
      });
    }
  });

  it('uninstalls Homeostat through its cleanup Job, and keeps the CRDs and policies', async () => {
    const { cluster, kubectl } = stage;
    await stage.stopOperator();
    await kubectl('delete', 'helmrelease/homeostat', '-n', NAMESPACE, '--timeout=5m');
    await cluster.waitFor('nothing of the chart is left', async () => {
      expect(await stage.installed()).toEqual([]);
      return true;
    });
    const completed = '--field-selector=reason=Completed,involvedObject.name=homeostat-finish';
    expect(await kubectl('get', 'events', '-n', NAMESPACE, completed, '-o', 'name')).not.toBe('');
    expect(await kubectl('get', 'hpol/valid', '-n', SHOP, '-o', 'name')).toContain('valid');
  });

  it.each([
    ['clusterhealingpolicies', {}, {}],
    ['healingpolicies', { watchNamespaces: [SHOP] }, { postRenderStrategy: 'nohooks' }],
  ])('installs the example with fixes together with the CRD of %s', async (kind, values, spec) => {
    const { cluster, kubectl } = stage;
    await kubectl('delete', `crd/${kind}.homeostat.dev`);
    const [, , release] = await exampleObjects('flux/with-fixes.yaml');
    Object.assign(release.spec.values, values);
    await applyObjects(cluster, { ...release, spec: { ...release.spec, ...spec } });
    await released('0.2.0');
    const settings = () => kubectl('get', kind, '-A', '-o=jsonpath={..git}');
    expect(await settings()).toBe('Suspend Suspend');
    await kubectl('delete', 'helmrelease/homeostat', '-n', NAMESPACE, '--timeout=5m');
    expect(await settings()).toBe('');
  });
});
