// SPDX-License-Identifier: Apache-2.0
// The real operator stores the totals, they outlive their objects, and the printed edit applies.

import { join } from 'node:path';
import { expect, it } from 'vitest';
import { at } from '../../../src/kubernetes/objects/raw-json.ts';
import { ROOT } from '../../docs/markdown.ts';
import { healingAction } from '../../fixtures/api/records.ts';
import { ASKING } from '../../fixtures/console/track-record.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';
import { bundleOperator } from '../../rig/operator/bundle-operator.ts';
import { apply, namespaceObject, OPERATOR, operatorObjects } from '../../rig/operator/objects.ts';
import { startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const [SHOP, HOME] = ['report-shop', 'report-home'];
const OURS = `/apis/homeostat.dev/v1alpha1/namespaces/${SHOP}`;

it('reports deleted actions, with an edit that the API server accepts', async () => {
  const cluster = await sharedControlPlane();
  const report = (format: string) =>
    runCommand(process.execPath, [
      join(ROOT, 'src/cli/main.ts'),
      'report',
      '-n',
      SHOP,
      '-o',
      format,
      '--kubeconfig',
      cluster.kubeconfigPath,
    ]);
  const { apiVersion, spec } = healingAction;
  await apply(cluster, [namespaceObject(SHOP)]);
  await apply(cluster, [
    { ...ASKING, apiVersion, metadata: { name: spec.policyRef.name, namespace: SHOP } },
  ]);
  const revert = {
    action: { revert: {} },
    approvalReason: 'it undoes a deploy',
    approvalCase: { reasons: ['UndoesDeploy'], clauses: [] },
  };
  for (const name of 'abcdefghij') {
    const own = { ...spec, mode: 'Approve', ...(name > 'e' && revert) };
    await apply(cluster, [{ ...healingAction, metadata: { name, namespace: SHOP }, spec: own }]);
    const time = new Date().toISOString();
    const status = { phase: 'Succeeded', admittedAt: time, finishedAt: time };
    await cluster.request('PATCH', `${OURS}/healingactions/${name}/status`, { status });
  }
  await apply(cluster, [
    namespaceObject(HOME),
    ...operatorObjects({ namespace: HOME, watches: SHOP }),
  ]);
  const operator = await startOperatorProcess({
    namespace: HOME,
    watchdog: cluster.watchdog,
    main: await bundleOperator(cluster),
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: HOME, name: OPERATOR },
    }),
    logFile: join(cluster.dir, 'report-operator.log'),
    args: [`--watch-namespaces=${SHOP}`],
  });
  await waitFor('the totals are stored', async () =>
    at((await cluster.request('GET', `${OURS}/trackrecords/homeostat`)).body, 'status', 'remedies'),
  ).finally(() => operator.stop());
  await cluster.request('DELETE', `${OURS}/healingactions`);

  const { remedies, advice } = JSON.parse((await report('json')).stdout);
  expect(remedies).toMatchObject(
    ['restart', 'revert'].map((action) => ({ action, approved: 5, helped: 5 })),
  );
  expect(await report('markdown')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(advice[0].waiverEdit.yaml),
  });
  await cluster.kubectl([
    'patch',
    'hpol',
    spec.policyRef.name,
    '-n',
    SHOP,
    '--type=merge',
    '-p',
    advice[0].waiverEdit.yaml,
  ]);
  expect(
    (await cluster.request('GET', `${OURS}/healingpolicies/${spec.policyRef.name}`)).body,
  ).toMatchObject({
    spec: {
      mode: 'Auto',
      actions: [
        { mode: 'Approve' },
        { mode: 'Auto' },
        { mode: 'Auto', waive: ['UndoesDeploy'] },
        { mode: 'DryRun' },
      ],
    },
  });
});
