// SPDX-License-Identifier: Apache-2.0
// Episodes of `npm run soak -- --workers`: a worker is named only while work waits for it, and restarted only if it is idle.
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import type { Service } from '../../soak/episode.ts';
import { play } from '../../soak/play.ts';
import { drawWorkers } from '../../soak/workers/draw.ts';

const [SEED, AT_S] = [11, 240];

const run = async (variant: string, forS: number, worker: Partial<Service> = {}) => {
  const drawn = drawWorkers(SEED, variant);
  const { recorder } = await play({
    ...drawn,
    seconds: AT_S + forS,
    approverS: 5,
    waive: ['UndoesDeploy', 'TrialRestart'],
    services: drawn.services.map((each) => (each.worksFor ? { ...each, ...worker } : each)),
    events: drawn.events.map((each) => ({ ...each, atS: AT_S })),
  });
  const newest = new Map(recorder.records.map(({ object }) => [object.metadata.uid, object]));
  return {
    status: recorder.incidents.at(-1)?.object.status as Json,
    actions: [...newest.values()] as Json[],
  };
};

const ON_CLAIM = { store: { kind: 'Deployment', hasClaim: true }, replicas: 1 } as const;

it.each([
  ['one-queue', ON_CLAIM],
  ['deaf', { replicas: 3 }],
])(
  'heals a worker with one approval after its broker has restarted: %s',
  async (variant, shape) => {
    const { status, actions } = await run(variant, 300, shape);
    expect(actions).toMatchObject([
      {
        spec: {
          mode: 'Approve',
          workload: { name: 'worker' },
          trial: { suspicion: 'StuckWorker', client: { name: 'web' } },
        },
      },
    ]);
    expect(status.diagnosis).toMatchObject({ check: 'WorkerStalled', cause: { name: 'worker' } });
    expect(status.investigation.workers).toEqual([
      { workload: 'Deployment/worker', state: 'Stopped' },
    ]);
    expect(status.harm.recoveredAt).toBeDefined();
  },
);

it('undoes the deploy of a worker that takes no tasks', async () => {
  const { status, actions } = await run('deaf-image', 240);
  expect(actions).toMatchObject([
    { spec: { mode: 'Approve', revert: { objects: [{ name: 'worker' }] } } },
  ]);
  expect(status.harm.recoveredAt).toBeDefined();
});

it.each([
  ['slow-receiver', 'WorkerBusy'],
  ['dead-broker', 'WorkerLacksServer'],
])('names the worker, and restarts nothing: %s', async (variant, rule) => {
  const { status, actions } = await run(variant, 180);
  expect([actions, status.diagnosis]).toMatchObject([
    [],
    { check: 'WorkerStalled', cause: { name: 'worker' }, restart: { check: rule } },
  ]);
});

it('does not blame a worker that is quiet because submissions fail', async () => {
  const { status, actions } = await run('failing-producer', 200);
  expect([actions, status.diagnosis.cause.name]).toEqual([[], 'web']);
  expect(status.outage.shift.submissions).toBe('Ended');
  expect(status.outage.shift.corroboration).toBeUndefined();
});
