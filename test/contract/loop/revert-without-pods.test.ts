// SPDX-License-Identifier: Apache-2.0
// A workload is replaced by one whose pods cannot be created, and nothing calls it.
import { expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { DEPLOYMENTS, REPLICA_SETS } from '../../soak/cluster/objects.ts';
import { RevertStage, WEB } from './revert-stage.ts';

const replaced = async (annotations: object) => {
  const stage = await RevertStage.healthy();
  const { server, cluster } = stage;
  const { status: _, ...workload } = stage.get(DEPLOYMENTS);
  for (const kind of [DEPLOYMENTS, REPLICA_SETS, PODS])
    for (const { metadata } of [...server.peek(kind)]) server.remove(kind, metadata);
  workload.spec.template.spec.containers[0].resources.limits.memory = '256Gi';
  workload.spec.template.metadata.annotations = annotations;
  cluster.overQuota.add(WEB.name);
  server.put(DEPLOYMENTS, { ...workload, metadata: { ...WEB, labels: workload.metadata.labels } });
  stage.afterWrite = ({ resource }) => {
    if (resource === DEPLOYMENTS.resource) cluster.overQuota.clear();
  };
  return stage.run(60, () => stage.action);
};

it('is its own target, and is restored by the next operator after one approval', async () => {
  const stage = await replaced({});
  const { uid } = stage.get(DEPLOYMENTS).metadata;
  expect(stage.records).toMatchObject([
    { spec: { target: { ...WEB, uid, kind: 'Deployment', container: 'app' }, mode: 'Approve' } },
  ]);
  stage.kill();
  await stage.decide();
  expect([stage.action.phase, stage.incident.outcome]).toEqual(['Succeeded', 'Healed']);
  expect(stage.get(DEPLOYMENTS).status.readyReplicas).toBe(3);
});

it('is left alone if its pod template is protected', async () => {
  const stage = await replaced({ 'homeostat.dev/protected': 'true' });
  expect([stage.incident.reason, stage.records]).toEqual(['Protected', []]);
});
