// SPDX-License-Identifier: Apache-2.0
// Episodes of `npm run soak -- --backends`, and planted bugs for its oracles.
import { expect, it } from 'vitest';
import {
  afterSoundDeploy,
  backendEpisode,
  bystanderEpisode,
  drawBackends,
  managedDatabaseEpisode,
  onlyPodEpisode,
} from '../../soak/backends/draw.ts';
import { badData, badReplica, badReplicas, stuckStore } from '../../soak/backends/events.ts';
import { BACKEND_ORACLES } from '../../soak/backends/oracles.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { operation } from '../../soak/edge/events.ts';
import { play } from '../../soak/play.ts';

const failed = (run: Json): string[] =>
  BACKEND_ORACLES.slice(0, 2)
    .filter(({ check }) => check(run).some(({ result }) => result === 'failed'))
    .map(({ name }) => name);

it('replaces only the frozen replica, and the oracles notice another', async () => {
  const drawn = backendEpisode(9, [badReplica, 'frozen', 'web']);
  const services = drawn.services.map((each) => ({ ...each, probes: 'none' as const }));
  const episode = { ...drawn, services };
  const run: Json = { episode, unattended: { isBroken: () => true }, ...(await play(episode)) };
  expect([run.recorder.actions.length, failed(run)]).toEqual([1, []]);
  run.recorder.actions.push({ ...run.recorder.actions[0], pod: 'web-sound' });
  run.truth.isPresent = () => true;
  expect(failed(run)).toEqual(['Healed with one approval', 'Working replicas stay']);
});

it('restarts nothing for a column that only the client misses, and an oracle notices a restart', async () => {
  const drawn = backendEpisode(1, [badData, 'unlogged-column', 'db']);
  const episode = { ...drawn, seconds: drawn.events[0]!.atS + 180 };
  const run: Json = { episode, ...(await play(episode)) };
  const { check } = BACKEND_ORACLES.find(({ name }) => name === 'No restart on a wrong schema')!;
  expect(check(run)).toMatchObject([{ result: 'passed' }]);
  const spec = { action: { restartWorkload: {} }, workload: { name: 'web' } };
  const object = { metadata: { uid: 'planted' }, spec, status: { phase: 'AwaitingApproval' } };
  run.recorder.records.push({ atS: episode.seconds, object });
  expect(check(run)).toMatchObject([{ result: 'failed' }]);
});

it.each([
  ['frozen', 'setting', badReplica],
  ['damaged', 'setting', badReplicas],
  ['frozen', 'upgrade', badReplica],
] as const)('tries a restart of %s pods minutes after a sound %s', async (fault, deploy, kind) => {
  const drawn = afterSoundDeploy(backendEpisode(1, [kind, fault, 'web']), deploy);
  const services = drawn.services.map((each) => ({ ...each, probes: 'none' as const }));
  const { recorder } = await play({ ...drawn, services, seconds: drawn.events[0]!.atS + 180 });
  expect(recorder.actions).toMatchObject([{ type: 'restartWorkload', isAutomatic: false }]);
});

it.each([
  ['a managed database without connections', managedDatabaseEpisode(1, 'no-connections'), false],
  ['the failover of a managed database', managedDatabaseEpisode(2, 'failover'), true],
  ['an error of its own beside a frozen bystander', bystanderEpisode(1), true],
])('leaves the store alone for %s', async (_, drawn, isCurable) => {
  const services = drawn.services.map((each) => ({ ...each, probesBackend: false }));
  const { recorder } = await play({ ...drawn, services, seconds: drawn.events[0]!.atS + 200 });
  const targets = recorder.records.map(({ object }) => object.spec.workload.name);
  expect(targets).not.toContain('db');
  if (isCurable) expect(targets).toContain('web');
  const checks = recorder.incidents.map(({ object }) => object.status?.diagnosis?.check);
  expect(checks).toContain(services.at(-1)?.role ? 'OutsideService' : 'OwnError');
  expect(recorder.actions.filter(({ isAutomatic }) => isAutomatic)).toEqual([]);
});

it.each([1, 2])(
  'restarts the only pod that keeps a failure of its store (seed %i)',
  async (seed) => {
    const drawn = onlyPodEpisode(seed);
    const { recorder } = await play({ ...drawn, seconds: drawn.events[0]!.atS + 200 });
    expect(recorder.actions).toMatchObject([
      { type: 'restartWorkload', service: 'web', isAutomatic: false },
    ]);
    const checks = recorder.incidents.map(({ object }) => object.status?.diagnosis?.check);
    expect(checks).toContain('StaleState');
  },
);

it('tries the only frozen replica while all requests fail, but takes that for no contrast', async () => {
  const drawn = backendEpisode(9, [badReplica, 'frozen', 'web']);
  const frozen = { ...drawn.events[0]!, size: 1 };
  const { recorder } = await play({
    ...drawn,
    seconds: frozen.atS + 180,
    services: drawn.services.map((each) => ({ ...each, probes: 'none' as const })),
    events: [frozen, { ...frozen, kind: 'run-time', variant: 'hanging' }],
  });
  const { workload, trial } = recorder.records[0]!.object.spec;
  expect([workload.name, trial?.suspicion, trial?.singledOutBy]).toEqual([
    'web',
    'OneReplica',
    undefined,
  ]);
});

it('restarts the stuck store of an application that redirects instead of failing', async () => {
  const drawn = backendEpisode(3, [stuckStore, 'no-connections', 'db']);
  const stuck = { ...drawn.events[0]!, size: 1 };
  const { recorder } = await play({
    ...drawn,
    services: drawn.services.map((each) => ({ ...each, probesBackend: false })),
    events: [stuck, { ...stuck, kind: 'denial', variant: 'setup-page', service: 'web', size: 302 }],
  });
  expect(recorder.records.at(-1)?.object).toMatchObject({
    spec: { workload: { name: 'db' }, cause: { type: 'Unavailable' } },
    status: { phase: 'Verifying' },
  });
  expect(recorder.incidents.at(-1)?.object.status?.problems).toMatchObject([{ state: 'Clear' }]);
});

it.each([
  ['came late in the scrape which first shows the failures', 22],
  ['has made all pods of its client unhealthy', 260_022],
])("undoes a store's deploy that %s", async (_, seed) => {
  const { recorder } = await play({ ...drawBackends(seed), seconds: 480 });
  expect(recorder.records.at(-1)?.object.spec).toMatchObject({
    workload: { name: 'db' },
    action: { revert: {} },
  });
});

it('scales a stopped store back once that is approved, although most pods are unhealthy', async () => {
  const { recorder } = await play({ ...drawBackends(270_033), seconds: 460 });
  expect(recorder.actions).toMatchObject([{ type: 'revert', service: 'db' }]);
});

it('pages nobody for the restart of a store that is already back', async () => {
  const episode = { ...backendEpisode(24, [operation, 'restart', 'db']), seconds: 440 };
  const run: Json = { episode, unattended: { outages: () => [] }, ...(await play(episode)) };
  const oracle = BACKEND_ORACLES.find(({ name }) => name === 'No false page')!;
  expect(run.recorder.incidents.at(-1).object.status.diagnosis.check).toBe('BackendRestarted');
  expect(oracle.check(run).filter(({ result }) => result === 'failed')).toEqual([]);
});

it('restarts a store whose error is no longer logged, because its clients are not Ready', async () => {
  const episode = backendEpisode(260_003, [stuckStore, 'no-connections', 'db']);
  const { recorder } = await play({ ...episode, seconds: 480 });
  expect(recorder.records[0]?.object.spec.workload.name).toBe('db');
});

it("asks to undo a pooler's deploy within two scrapes and 15 s", async () => {
  const episode = { ...drawBackends(46), seconds: 420 };
  const { recorder, truth } = await play({
    ...episode,
    services: episode.services.map((each) => ({ ...each, rps: Math.sign(each.rps) })),
  });
  const { atS, object } = recorder.records[0]!;
  expect(object.spec).toMatchObject({ workload: { name: 'pooler' }, action: { revert: {} } });
  expect(atS - truth!.outages('shop')[0]!.fromS).toBeLessThanOrEqual(75);
});

/** Plays a seed until shortly after its fault has begun. */
const playSeed = async (seed: number) => {
  const drawn = drawBackends(seed);
  return (await play({ ...drawn, seconds: drawn.events[0]!.atS + 135 })).recorder;
};

it.each([
  ['its only pod logs timeouts', 941000013],
  ['several of its replicas log lost connections', 941000042],
])('asks to restart the pooler before the client if %s', async (_, seed) => {
  const { records, actions } = await playSeed(seed);
  expect(records[0]?.object.spec.workload.name).toBe('pooler');
  expect(actions.filter(({ isAutomatic }) => isAutomatic)).toEqual([]);
});

it("does not blame a store for a stranger's refused logins", async () => {
  const { incidents } = await playSeed(941000016);
  const causes = incidents.flatMap(({ object }) => object.status?.diagnosis?.cause?.name ?? []);
  expect(causes).not.toEqual([]);
  expect(causes).not.toContain('db');
});

it('says why a named replica that the kubelet has restarted gets no restart', async () => {
  const { incidents } = await playSeed(941000043);
  expect(incidents.map(({ object }) => object.status?.diagnosis)).toContainEqual(
    expect.objectContaining({
      check: 'OneReplica',
      restart: expect.objectContaining({ check: 'Starting' }),
    }),
  );
});
