// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { releasedObjects, releasedSnapshot } from '../../fixtures/released/read-released.ts';
import { CauseWorld, CHAIN } from '../../model/cause-world.ts';
import { LoopWorld } from '../../model/loop-world.ts';
import { installAdmission, say } from '../../model/people.ts';
import { ACTIONS } from '../../model/shop.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { OutageStage } from '../loop/outage-stage.ts';
import { ours, RevertStage, SERVICES } from '../loop/revert-stage.ts';
import { placeOf } from './upgraded-world.ts';

// d81a48d stored no `status.problems`. Each has left the Incidents of a cause and of a victim, and a request for approval.
it.each(['d81a48d', 'ec66517'] as const)(
  'open Incidents and a pending approval of %s carry on',
  async (release) => {
    const { items, savedAt } = releasedSnapshot(release, 'simulated/cascade');
    const world = new CauseWorld({ mode: 'Approve' });
    world.operator.stop();
    await world.clock.advance(120_000);
    world.workloads.get('stock')!.rollOut();
    await world.clock.advance(Date.parse(savedAt) - world.clock.wallMs());
    for (const item of items) world.server.put(placeOf(item), item);
    const expectStored = (...statuses: object[]) =>
      expect([...world.state.incidents(), ...world.state.actions()]).toMatchObject(
        items.map(({ metadata: { uid } }, at) => ({ metadata: { uid }, status: statuses[at] })),
      );
    world.fail(...CHAIN);
    world.blame();
    world.restart();
    await world.pass(45);
    expectStored(
      { reason: 'Inhibited' },
      { reason: 'AwaitingApproval' },
      { phase: 'AwaitingApproval' },
    );
    say(world.server, world.server.all(ACTIONS)[0]!);
    await world.pass(10);
    world.recover();
    await world.pass(45);
    const problems = CHAIN.map((workload) => ({ workload, state: 'Clear' }));
    expectStored({ outcome: 'Merged' }, { outcome: 'Healed', problems }, { phase: 'Succeeded' });
    expect(world.writes()).toEqual(['deployments stock']);
  },
);

it('a leak of 81d9290 keeps its Incident, its counts and its request, and is healed', async () => {
  const { items, savedAt } = releasedSnapshot('81d9290', 'simulated/leak');
  const world = new LoopWorld({
    policy: { mode: 'Approve' },
    replicas: 1,
    sampleMs: 1_000,
    roundMs: 2_000,
  });
  world.operator.kill();
  installAdmission(world.server);
  const { metadata: pod } = world.web.pods()[0]!;
  world.programLeak = (uid) => (uid === pod.uid ? 1.2 : 0);
  await world.clock.advance(Date.parse(savedAt) - world.clock.wallMs());
  for (const item of items) world.server.put(placeOf(item), item);
  const expectStored = (...statuses: object[]) =>
    expect([...world.all('incidents'), ...world.all('healingactions')]).toMatchObject(
      items.map(({ metadata: { uid } }, at) => ({ metadata: { uid }, status: statuses[at] })),
    );
  await world.restart();
  await world.clock.advance(60_000);
  expectStored(
    { reason: 'AwaitingApproval', occurrences: { oomKills: 1 } },
    { phase: 'AwaitingApproval' },
  );
  say(world.server, world.server.all(ACTIONS)[0]!);
  await world.clock.until(() => world.all('incidents')[0]?.status.state === 'Resolved', 600_000);
  expectStored(
    { outcome: 'Healed', occurrences: { replacementsAfterKill: 1 } },
    { phase: 'Succeeded' },
  );
  expect(world.evicted()).toEqual([pod.name]);
  world.stop();
});

it('a revert that 81d9290 asked for is made once it is approved', async () => {
  const { items, savedAt } = releasedSnapshot('81d9290', 'simulated/revert');
  // The uids in the snapshot are those of a stage with exactly the objects of that release.
  const stage = await RevertStage.healthy({ admissionPolicies: 1 });
  stage.kill();
  stage.select('wbe');
  await stage.clock.advance(Date.parse(savedAt) - stage.clock.wallMs());
  for (const item of items) stage.server.put(placeOf(item), item);
  expect((await stage.run(60)).changed).toEqual([]);
  await stage.decide();
  expect([...stage.server.peek(ours('incidents')), ...stage.records]).toMatchObject([
    { metadata: { uid: items[0]?.metadata['uid'] }, status: { outcome: 'Healed' } },
    { metadata: { uid: items[1]?.metadata['uid'] }, status: { phase: 'Succeeded' } },
  ]);
  expect(stage.get(SERVICES).spec.selector).toEqual({ app: 'web' });
  stage.kill();
});

it('the leak that 81d9290 stored on a cluster keeps waiting for approval until telemetry arrives', async () => {
  const stored: readonly Json[] = releasedObjects('81d9290');
  const incident = stored.find(({ spec }) => spec.detector === 'MemoryLeak');
  const { name, namespace } = incident.metadata;
  const request = stored.find(({ spec }) => spec.incidentRef?.name === name);
  const policy = stored.find(({ metadata }) => metadata.uid === incident.spec.policyRef.uid);
  const { workload, pod, container } = incident.spec.subject;
  const stage = new OutageStage();
  const { server, clock } = stage;
  stage.stop();
  await clock.advance(Date.parse(incident.status.occurrences.lastSeenAt) - clock.wallMs());
  installAdmission(server);
  const labels = { 'kubernetes.io/metadata.name': namespace };
  server.put({ group: '', resource: 'namespaces' }, { metadata: { name: namespace, labels } });
  const { apiVersion, kind, ...named } = workload;
  server.put(DEPLOYMENTS, {
    apiVersion,
    kind,
    metadata: { ...named, namespace },
    spec: { replicas: 1 },
  });
  server.put(PODS, {
    metadata: { ...pod, namespace, ownerReferences: [{ ...workload, controller: true }] },
    spec: { containers: [{ name: container }] },
    status: { phase: 'Running', containerStatuses: [{ name: container, restartCount: 1 }] },
  });
  for (const each of [policy, incident, request]) server.put(placeOf(each), each);
  // Each restart begins a term, and the new leader's must be later than the stored one.
  for (let term = 0; term < 3; term += 1) stage.restart();
  const { count, oomKills } = incident.status.occurrences;
  await stage.run(40);
  const [{ status }] = server.all(ACTIONS) as [Json];
  expect(status.phase, status.message).toBe('AwaitingApproval');
  expect(stage.incidents).toMatchObject([
    {
      metadata: { name },
      status: { state: 'Open', reason: 'AwaitingApproval', occurrences: { count, oomKills } },
    },
  ]);
  expect(stage.complaints).toEqual([]);
  stage.stop();
});
