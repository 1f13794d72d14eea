// SPDX-License-Identifier: Apache-2.0
// Episodes of `npm run soak -- --workers` in which only the metrics of a queue show that its worker has trouble.
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import type { QueueExporter } from '../../soak/episode.ts';
import { play } from '../../soak/play.ts';
import { drawWorkers } from '../../soak/workers/draw.ts';

const [SEED, AT_S] = [11, 240];

const run = async (variant: string, queue: QueueExporter, forS: number, freezes = false) => {
  const drawn = drawWorkers(SEED, variant);
  const { recorder } = await play({
    ...drawn,
    seconds: AT_S + forS,
    approverS: 5,
    services: drawn.services.map((each) =>
      each.worksFor ? { ...each, queue, freezes, replicas: freezes ? 3 : 1 } : each,
    ),
    // An episode ends early once its events are over.
    events: drawn.events.map((each) => ({ ...each, atS: AT_S, forS })),
  });
  const newest = new Map(recorder.records.map(({ object }) => [object.metadata.uid, object]));
  const own = recorder.incidents.filter(({ object }) => object.spec.detector === 'Backlog');
  return { status: own.at(-1)?.object.status as Json, actions: [...newest.values()] as Json[] };
};

it.each([
  ['bullmq', false, 800, 'Succeeded'],
  ['redis', false, 180, 'Verifying'],
  ['rabbitmq', true, 200, 'Verifying'],
] as const)(
  'heals a deaf worker with one approval: %s, frozen: %s',
  async (queue, freezes, forS, phase) => {
    const { status, actions } = await run('deaf', queue, forS, freezes);
    expect(actions).toMatchObject([
      {
        spec: { mode: 'Approve', workload: { name: 'worker' }, trial: { measure: 'Backlog' } },
        status: { phase, trial: { completed: freezes ? 3 : 1 } },
      },
    ]);
    expect(status.diagnosis).toMatchObject({ check: 'QueueStalled', cause: { name: 'worker' } });
    expect(status.harm.recoveredAt).toBeDefined();
  },
);

it('asks before it undoes the deploy of a worker that takes no messages', async () => {
  const { status, actions } = await run('deaf-image', 'bullmq', 250);
  expect(actions).toMatchObject([{ spec: { mode: 'Approve', workload: { name: 'worker' } } }]);
  expect([actions[0].spec.trial, status.harm.recoveredAt]).toEqual([undefined, expect.any(String)]);
});

it.each([
  ['long-job', 'redis'],
  ['paused', 'rabbitmq'],
] as const)('names the worker, and restarts nothing: %s, %s', async (variant, queue) => {
  const { status, actions } = await run(variant, queue, 170);
  expect([actions, status.diagnosis]).toMatchObject([
    [],
    { check: 'QueueStalled', restart: { check: 'WorkerBusy' } },
  ]);
  expect(status.impactLevels.at(-1).level).toBe('Degraded');
});

it.each([
  ['stuck-partition', 300],
  ['vanished-group', 520],
])('heals a consumer group with one approval: %s', async (variant, forS) => {
  const { status, actions } = await run(variant, 'kafka', forS);
  expect(actions).toMatchObject([{ spec: { mode: 'Approve', trial: { measure: 'Backlog' } } }]);
  expect(status.harm.recoveredAt).toBeDefined();
});

it.each([
  ['left-topic', 'kafka'],
  ['rate-limit', 'bullmq'],
] as const)('opens no Incident: %s', async (variant, queue) => {
  expect(await run(variant, queue, 240)).toEqual({ status: undefined, actions: [] });
});
