// SPDX-License-Identifier: Apache-2.0
// Runbooks on a real API server and the real Job and CronJob controllers,
// with the chart's roles and admission policies. No container runs.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { approvalObject, requestOf } from '../../../src/kubernetes/objects/approval-request.ts';
import { at } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm } from '../../chart/helm.ts';
import { cronJob, rerunPolicy } from '../../fixtures/runbook.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import {
  apply,
  fastPolicy,
  namespaceObject,
  ourObjects,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { startOperatorProcess } from '../../rig/operator/operator-process.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const [OWN, SHOP, BATCH] = ['op-runbook', 'runbook', 'rerun'];
const TIMEOUT_MS = 20 * 60_000;
/** No simulated kubelet takes such a pod, so the test writes its status. */
const NO_NODE = { there: 'is-none' };

let cluster: ControlPlane;
let operator: Awaited<ReturnType<typeof startOperatorProcess>> | undefined;

const kubectlIn = (namespace: string) => (command: string) =>
  cluster.kubectl([...command.split(' '), '-n', namespace]);

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await apply(cluster, [OWN, SHOP, BATCH].map(namespaceObject));
  const rendered = await mustHelm([
    ...`template homeostat -n ${OWN} --kube-version=1.33.0`.split(' '),
    CHART,
    `--set=runbooks.namespaces={${SHOP},${BATCH}},watchNamespaces={${SHOP},${BATCH}}`,
    ...['serviceaccount', 'lease', 'rbac', 'approvals', 'revert', 'runbooks'].map(
      (name) => `--show-only=templates/${name}.yaml`,
    ),
  ]);
  await apply(
    cluster,
    parseAllDocuments(rendered).flatMap((each) => each.toJS() ?? []),
  );
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: OWN, name: 'homeostat' },
    }),
    namespace: OWN,
    args: [`--watch-namespaces=${SHOP},${BATCH}`],
    logFile: join(cluster.dir, 'operator-runbook.log'),
    watchdog: cluster.watchdog,
  });
}, TIMEOUT_MS);

afterAll(async () => void (await operator?.stop()));

it(
  'creates the Job only for an approver who may, and reports its exit code',
  async () => {
    const kubectl = kubectlIn(SHOP);
    const fix = cronJob('Approve');
    fix.metadata.namespace = SHOP;
    fix.spec.jobTemplate.spec.template.spec.nodeSelector = NO_NODE;
    await apply(cluster, [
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
  TIMEOUT_MS,
);

it(
  'reruns a failed CronJob once, which counts as its run and ends the Incident',
  async () => {
    const kubectl = kubectlIn(BATCH);
    const all = async (what: string): Promise<Json[]> =>
      JSON.parse((await kubectl(`get ${what} -ojson`)).stdout).items;
    const endNextPod = async (phase: string, exitCode: number): Promise<void> => {
      const pod = await cluster.waitFor(
        'a Job has a new pod',
        async () => (await all('pods --field-selector=status.phase=Pending'))[0] ?? false,
        240_000,
      );
      const state = { terminated: { exitCode, finishedAt: new Date().toISOString() } };
      const status = { phase, containerStatuses: [{ name: 'app', state }] };
      const patch = `--subresource=status --type=merge -p ${JSON.stringify({ status })}`;
      expect(await kubectl(`patch pod/${pod.metadata.name} ${patch}`)).toMatchObject({ code: 0 });
    };
    // It is due only once, so no scheduled run can end the Incident.
    const due = new Date(Date.now() + 70_000);
    const containers = [{ name: 'app', image: 'backup:1' }];
    const template = { spec: { restartPolicy: 'Never', nodeSelector: NO_NODE, containers } };
    const policy = rerunPolicy();
    policy.spec.verify = { initialDelay: '1s', window: '90s' };
    await apply(cluster, [
      {
        apiVersion: 'batch/v1',
        kind: 'CronJob',
        metadata: {
          name: 'backup',
          namespace: BATCH,
          annotations: { 'homeostat.dev/runbook': 'Auto' },
        },
        spec: {
          schedule: `${due.getUTCMinutes()} ${due.getUTCHours()} * * *`,
          timeZone: 'Etc/UTC',
          jobTemplate: { spec: { backoffLimit: 0, template } },
        },
      },
      { ...policy, metadata: { ...policy.metadata, namespace: BATCH } },
    ]);

    await endNextPod('Failed', 2);
    await endNextPod('Succeeded', 0);
    const states = new Set<string>();
    const incident = await cluster.waitFor(
      'the Incident is resolved',
      async () => {
        const [current] = await all('incidents');
        states.add(current?.status?.state);
        return states.has('Resolved') && current;
      },
      480_000,
    );
    expect(incident.status.outcome).toBe('Healed');
    expect(states).not.toContain('Escalated');
    expect(await all('healingactions')).toMatchObject([
      { spec: { mode: 'Auto' }, status: { phase: 'Succeeded' } },
    ]);
    expect(await all('jobs')).toHaveLength(2);
    expect(await all('cronjobs')).toMatchObject([
      { status: { lastSuccessfulTime: expect.any(String) } },
    ]);
  },
  TIMEOUT_MS,
);
