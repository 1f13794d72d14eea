// SPDX-License-Identifier: Apache-2.0
// The real Argo CD installs, upgrades and uninstalls Homeostat from examples/argocd, and runs the test cases of our health checks.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { applyObjects } from '../rig/gitops/controller.ts';
import { type ArgoStage, addArgoCd, healthOf } from './argocd-stage.ts';
import {
  chartRepository,
  exampleObjects,
  filesOf,
  NEW_CRD,
  ROOT,
  SHOP,
  type Stage,
  startSimulatedStage,
  VALID,
} from './gitops-stage.ts';

const CHECKS = join(ROOT, 'integrations/argocd/resource_customizations/homeostat.dev');

const readYaml = async (...path: readonly string[]) => parse(await readFile(join(...path), 'utf8'));

describe('Argo CD', () => {
  let stage: Stage;
  let argo: ArgoStage;

  beforeAll(async () => {
    stage = await startSimulatedStage();
    argo = await addArgoCd(stage);
  }, 60 * 60_000);

  afterAll(() => stage?.stop());

  const crds = () => stage.kubectl('get', 'crds', '-o', 'name');

  /** Argo CD may see that a CRD is established only at its next comparison, minutes later. */
  const ready = async (revision?: string) => {
    await argo.until('homeostat', (status) =>
      expect(status.sync).toMatchObject({ status: 'Synced', revision }),
    );
    await stage.cluster.waitFor(
      'the CRDs are healthy',
      async () => (await argo.refresh('homeostat')).health?.status !== 'Degraded',
    );
    await argo.ready('homeostat', revision);
  };

  it('installs and upgrades Homeostat with its CRDs, and stays Synced', async () => {
    const { url, commits } = await chartRepository(argo.gitea);
    const [app] = await exampleObjects('argocd/homeostat.yaml', url);
    // No operator runs here, so the policy would stay Progressing. test/cluster/gitops/parents.long.test.ts has it.
    app.spec.source.helm.valuesObject.recommendedPolicy = { enabled: false };
    await applyObjects(stage.cluster, app);
    await ready(commits[0]);
    expect(await crds()).not.toContain(NEW_CRD);
    app.spec.source.targetRevision = 'v0.2.0';
    await applyObjects(stage.cluster, app);
    await ready(commits[1]);
    expect(await crds()).toContain(NEW_CRD);
    expect(await argo.refresh('homeostat')).toMatchObject({
      sync: { status: 'Synced' },
      operationState: { phase: 'Succeeded' },
    });
  });

  it('uninstalls Homeostat, and keeps the CRDs and policies', async () => {
    await applyObjects(stage.cluster, ...VALID);
    await stage.kubectl('delete', 'application/homeostat', '-n', 'argocd', '--timeout=5m');
    await stage.cluster.waitFor('nothing of the chart is left', async () => {
      expect(await stage.installed()).toEqual([]);
      return true;
    });
    expect(await stage.kubectl('get', 'hpol/valid', '-n', SHOP, '-o', 'name')).toContain('valid');
  });

  it('gives each test case of the health checks its health', async () => {
    await stage.kubectl(
      'delete',
      'hpol,chpol,invariantspecs,healingapprovals',
      '--all',
      '-n',
      SHOP,
    );
    const cases = [];
    for (const kind of await readdir(CHECKS)) {
      for (const { healthStatus, inputPath } of (await readYaml(CHECKS, kind, 'health_test.yaml'))
        .tests) {
        const { status, metadata, ...rest } = await readYaml(CHECKS, kind, inputPath);
        const { name } = metadata;
        cases.push({
          id: `${kind}/${name}`,
          healthStatus,
          status,
          object: { ...rest, metadata: { name } },
        });
      }
    }
    await argo.deploy(
      'cases',
      filesOf(
        'app',
        cases.map(({ object }) => object),
      ),
    );
    await argo.until('cases', (status) => expect(status.sync?.status).toBe('Synced'));
    for (const { id, status } of cases.filter((each) => !each.id.endsWith('/new'))) {
      const patch = JSON.stringify({ status });
      await stage.kubectl(
        'patch',
        id,
        '-n',
        SHOP,
        '--subresource=status',
        '--type=merge',
        '-p',
        patch,
      );
    }
    await argo.refresh('cases');
    const expected = Object.fromEntries(cases.map(({ id, healthStatus }) => [id, healthStatus]));
    await argo.until('cases', (status) => expect(healthOf(status)).toEqual(expected));
  });
});
