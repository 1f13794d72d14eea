// SPDX-License-Identifier: Apache-2.0
// A runbook on a real API server and Job controller, with the chart's roles and admission policies. No container runs.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { approvalObject, requestOf } from '../../../src/kubernetes/objects/approval-request.ts';
import { at } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm } from '../../chart/helm.ts';
import { cronJob } from '../../fixtures/runbook.ts';
import {
  apply,
  fastPolicy,
  namespaceObject,
  ourObjects,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const [OWN, SHOP] = ['op-runbook', 'runbook'];

it(
  'creates the Job only for an approver who may, and reports its exit code',
  async () => {
    const cluster = await sharedControlPlane();
    const kubectl = (command: string) => cluster.kubectl([...command.split(' '), '-n', SHOP]);
    await apply(cluster, [OWN, SHOP].map(namespaceObject));
    const rendered = await mustHelm([
      ...`template homeostat -n ${OWN} --kube-version=1.33.0`.split(' '),
      CHART,
      `--set=runbooks.namespaces={${SHOP}},watchNamespaces={${SHOP}}`,
      ...['serviceaccount', 'lease', 'rbac', 'approvals', 'revert', 'runbooks'].map(
        (name) => `--show-only=templates/${name}.yaml`,
      ),
    ]);
    const fix = cronJob('Approve');
    fix.metadata.namespace = SHOP;
    // No simulated kubelet takes the pod, so the test writes its status.
    fix.spec.jobTemplate.spec.template.spec.nodeSelector = { there: 'is-none' };
    await apply(cluster, [
      ...parseAllDocuments(rendered).flatMap((each) => each.toJS() ?? []),
      fix,
      webDeployment(SHOP),
      {
        apiVersion: 'homeostat.dev/v1alpha1',
        kind: 'InvariantSpec',
        metadata: { name: 'four', namespace: SHOP },
        spec: { target: { kind: 'Deployment', resourceName: 'web' }, minReady: { replicas: 4 } },
      },
      fastPolicy(SHOP, {
        triggers: [{ name: 'few', invariantViolated: { name: 'four' } }],
        actions: [{ name: 'fix', triggers: ['few'], runbook: { cronJob: 'fix' } }],
      }),
    ]);
    await podsReady(cluster, [SHOP], 3);
    const operator = await startOperatorProcess({
      kubeconfig: await cluster.kubeconfigFor({
        serviceAccount: { namespace: OWN, name: 'homeostat' },
      }),
      namespace: OWN,
      args: [`--watch-namespaces=${SHOP}`],
      logFile: join(cluster.dir, 'operator-runbook.log'),
      watchdog: cluster.watchdog,
    });
    onTestFinished(async () => void (await operator.stop()));
    const action = await cluster.waitFor(
      'it can be approved',
      async () =>
        (await ourObjects(cluster, 'healingactions', SHOP)).find(
          ({ status }) => at(status, 'approval') && !at(status, 'approval', 'problem'),
        ) ?? false,
    );

    const file = join(cluster.dir, 'runbook-approval.json');
    writeFileSync(
      file,
      JSON.stringify(
        approvalObject(requestOf('healingaction', action), {
          decision: 'Approve',
          approver: 'bob',
        }),
      ),
    );
    for (const resource of ['healingapprovals', 'jobs']) {
      await kubectl(`create role ${resource} --verb=create --resource=${resource}`);
      await kubectl(`create rolebinding ${resource} --role=${resource} --group=${resource}`);
    }
    const approve = `create -f ${file} --as=bob --as-group=healingapprovals`;
    expect((await kubectl(approve)).stderr).toContain('you may not create jobs');
    expect(await kubectl(`${approve} --as-group=jobs`)).toMatchObject({ code: 0 });

    const { name } = action.metadata;
    const pod = await cluster.waitFor(
      'the Job has its pod',
      async () =>
        JSON.parse((await kubectl(`get pods -ojson -l job-name=${name}`)).stdout).items[0] ?? false,
    );
    expect(pod.spec.containers[0].env).toEqual(
      expect.arrayContaining([
        { name: 'KEY', value: 'swordfish' },
        { name: 'HOMEOSTAT_WORKLOAD', value: 'web' },
      ]),
    );
    const terminated = { exitCode: 3, message: 'refused' };
    const status = { phase: 'Failed', containerStatuses: [{ name: 'fix', state: { terminated } }] };
    expect(
      await kubectl(
        `patch pod/${pod.metadata.name} --subresource=status --type=merge -p ${JSON.stringify({ status })}`,
      ),
    ).toMatchObject({ code: 0 });
    const incident = await cluster.waitFor(
      'the Incident is escalated',
      async () =>
        (await ourObjects(cluster, 'incidents', SHOP)).find(
          (each) => each.status?.state === 'Escalated',
        ) ?? false,
    );
    expect(incident.status).toMatchObject({ jobs: [{ name, ...terminated }] });
  },
  20 * 60_000,
);
