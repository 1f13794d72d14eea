// SPDX-License-Identifier: Apache-2.0
// A good image is committed, and later something else breaks the workload.
import { expect, it, onTestFinished } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { type Json, noteWrite } from '../../soak/cluster/objects.ts';
import { BAD, ours, RevertStage, SERVICES, WEB } from '../loop/revert-stage.ts';
import { deployByFlux, FLUX } from './flux-commits.ts';

const afterGoodRelease = async () => {
  const actions = [
    { name: 'back', rollback: { pullRequest: true } },
    { name: 'undo', revert: { healthyFor: '20s' } },
  ];
  const stage = await RevertStage.healthy({ policy: { actions } });
  onTestFinished(() => stage.kill());
  const commit = deployByFlux(stage);
  commit();
  await stage.run(10);
  const good = commit(({ spec }) => Object.assign(spec.containers[0], { image: 'web:2' }));
  await stage.run(240);
  const refused = async () => {
    await stage.run(180, () => stage.incident?.reason === 'OwnedByGit');
    expect((await stage.run(15)).incident.reason).toBe('OwnedByGit');
    return stage.incident.source;
  };
  return { stage, commit, good, refused };
};

it('names the commit of a selector, and withdraws another that was named', async () => {
  const { stage, commit, good, refused } = await afterGoodRelease();
  const badRevision = commit();
  stage.server.update(SERVICES, WEB, (service: Json) => {
    service.spec.selector = { app: 'other' };
    noteWrite(service, { manager: FLUX, fieldsV1: { 'f:spec': {} } }, stage.clock.wallMs());
  });
  const source = await refused();
  expect(source).toMatchObject({ goodRevision: good, badRevision });
  // Only the rollback asks for one.
  expect(source.pullRequest).toBeUndefined();
  stage.kill();
  const [incident] = stage.server.all(ours('incidents'));
  stage.server.update(ours('incidents'), incident!.metadata, ({ status }) => {
    const pullRequest = { state: 'Pending', branch: 'revert' };
    status.source = { badRevision: good, templateHash: 'a', changes: [], pullRequest };
  });
  expect((await stage.run(20)).incident.source).toEqual(source);
});

it('names the commit of a ConfigMap without a checksum', async () => {
  const { stage, commit, good, refused } = await afterGoodRelease();
  const badRevision = commit();
  stage.edit({ URL: BAD }, FLUX);
  for (const { metadata } of stage.server.all(PODS)) stage.server.remove(PODS, metadata);
  expect(await refused()).toMatchObject({
    goodRevision: good,
    badRevision,
    deploy: { objects: [{ kind: 'ConfigMap', name: 'web', keys: ['URL'] }] },
  });
});

it('names the commit of a ConfigMap and its checksum', async () => {
  const { stage, commit, good, refused } = await afterGoodRelease();
  stage.edit({ URL: BAD }, FLUX);
  const bad = commit(({ metadata }) =>
    Object.assign(metadata, { annotations: { 'checksum/config': 'b' } }),
  );
  expect(await refused()).toMatchObject({
    goodRevision: good,
    badRevision: bad,
    pullRequest: { state: 'Pending' },
  });
});
