// SPDX-License-Identifier: Apache-2.0
/** A Helm revision that changes only a Secret, which the operator sees through kube-state-metrics and never reads. */
import { expect, it } from 'vitest';
import {
  ModelKubeStateMetrics,
  SECRETS,
  storeRevision,
  writeSecret,
} from '../../model/kube-state-metrics.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { helmApply } from '../../soak/world/chart.ts';
import { deployment } from './chart-stage.ts';
import { BAD, GOOD, RevertStage, WEB } from './revert-stage.ts';

const LOGIN = { ...WEB, name: 'login' };

const upgrade = (
  stage: RevertStage,
  password: string,
  checksum: string,
  tag = '1',
): RevertStage => {
  const api = deployment('api', tag, []);
  api.spec.template.metadata.annotations = { 'checksum/secret': checksum };
  api.spec.template.spec.containers[0].envFrom = [{ secretRef: { name: LOGIN.name } }];
  storeRevision(stage.server, { ...WEB, name: 'shop' });
  writeSecret(stage.server, LOGIN, { password });
  helmApply(stage.cluster, api);
  return stage;
};

const installed = async (): Promise<RevertStage> => {
  const stage = await RevertStage.healthy({
    policy: {
      triggers: [
        { name: 'release', rolloutRegression: {} },
        { name: 'crashes', crashLoop: {} },
      ],
    },
    prepare: (each: RevertStage) => {
      each.surroundings = { scrapes: new ModelKubeStateMetrics(each.server).scrapeOn(each.clock) };
    },
  });
  stage.crashes = ({ containers: [{ envFrom }] }) =>
    envFrom[0].secretRef && (stage.server.find(SECRETS, LOGIN) as Json).data.password === BAD;
  return upgrade(stage, GOOD, 'a').run(300);
};

const expectRevision = ({ incident }: RevertStage): void => {
  expect(incident.deploy).toMatchObject({ origin: { name: 'shop' }, helm: { from: 1, to: 2 } });
  expect(incident.changes).toContainEqual(
    expect.objectContaining({ type: 'Secret', name: 'login', operation: 'Updated', suspect: true }),
  );
};

it('is named with its numbers if its checksum replaces the pods', async () => {
  expectRevision(await upgrade(await installed(), BAD, 'b').run(60));
});

it('is named with its numbers if the pods read it only at a later restart', async () => {
  const stage = await upgrade(await installed(), BAD, 'a').run(1_200);
  expect(stage.incident).toBeUndefined();
  const template = structuredClone(stage.cluster.templateOf('api'));
  template.metadata.annotations['kubectl.kubernetes.io/restartedAt'] = 'now';
  stage.cluster.edit('api', { template }, 'kubectl-rollout');
  expectRevision(await stage.run(60));
});

it('causes nothing if the new value works', async () => {
  const stage = await upgrade(await installed(), 'rotated', 'b').run(300);
  expect([stage.incident, stage.records]).toEqual([undefined, []]);
});

it('does not keep a bad image from being rolled back alone, if the Secret may only be relabeled', async () => {
  const stage = upgrade(await installed(), GOOD, 'a', 'missing');
  // The API server would give the Secret a new version for its labels.
  stage.server.update(SECRETS, LOGIN, ({ metadata }: Json) => {
    metadata.labels = { 'helm.sh/chart': 'shop-2' };
  });
  stage.server.update(DEPLOYMENTS, { ...WEB, name: 'api' }, ({ metadata }: Json) => {
    metadata.labels['helm.sh/chart'] = 'shop-2';
    metadata.annotations['example.com/commit'] = 'b';
  });
  await stage.run(700, () => stage.action?.phase);
  await stage.run(30);
  expect(
    stage.records.map(({ spec }) => spec.mode),
    stage.incident?.message,
  ).toEqual(['Auto']);
  expect(stage.incident.deploy.objects).toContainEqual(expect.objectContaining({ kind: 'Secret' }));
  expect(stage.cluster.templateOf('api').spec.containers[0].image).toBe('api:1');
});
