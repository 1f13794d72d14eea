// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { WatchedQueue } from '../../../../../../src/base/domain/telemetry/queue.ts';
import { QueueConsumers } from '../../../../../../src/control/healing/detect/queues/consumers.ts';

const scaledObject = (namespace: string, name: string) => ({
  metadata: { namespace, name: 'scaler' },
  spec: { scaleTargetRef: { name }, triggers: [{ type: 'redis', metadata: { listName: 'jobs' } }] },
});

const policyIn = (namespace: string, trigger: object, annotations = {}) => ({
  policy: { spec: { triggers: [{ name: 'queues', ...trigger }] } },
  targets: {
    workloads: [
      { ref: { kind: 'Deployment', namespace, name: 'worker', uid: namespace }, annotations },
    ],
  },
});

/** Plays five minutes. @param refusal the status with which a list is refused, by its namespace */
const play = async (
  policies: readonly object[],
  items: readonly ReturnType<typeof scaledObject>[],
  refusal = (_?: string): number | undefined => undefined,
) => {
  const seen = { nowMs: 0, lists: 0, queues: [] as readonly WatchedQueue[] };
  const send = async ({ namespace }: { namespace?: string }) => {
    seen.lists += 1;
    const status = refusal(namespace);
    const own = items.filter(
      ({ metadata }) => (namespace ?? metadata.namespace) === metadata.namespace,
    );
    return status ? { kind: 'refused', status } : { kind: 'ok', body: { items: own } };
  };
  const consumers = new QueueConsumers({
    clock: { monoMs: () => seen.nowMs },
    cluster: { send },
    state: { namespaceAnnotations: () => null },
    analysis: { query: async ({ queues }: typeof seen) => Object.assign(seen, { queues }) },
  } as never);
  for (; seen.nowMs < 300_000; seen.nowMs += 10_000) {
    consumers.round(policies as never);
    await new Promise(setImmediate);
  }
  const queues = seen.queues.map(({ consumer, name }) => `${consumer.namespace} ${name}`);
  return { queues, lists: seen.lists };
};

const BACKLOG = { backlog: {} };
const MAIL = { 'homeostat.dev/queue': 'mail' };
const MANY = Array.from({ length: 12 }, (_, at) => policyIn(`team-${at}`, BACKLOG));

it('takes the queues from the annotation, or else from a ScaledObject of the same namespace', async () => {
  const policies = [
    policyIn('named', BACKLOG, MAIL),
    policyIn('scaled', BACKLOG),
    policyIn('other', BACKLOG),
    policyIn('older', { crashLoop: {} }, MAIL),
  ];
  const items = ['named', 'scaled', 'older'].map((each) => scaledObject(each, 'worker'));
  const { queues } = await play(policies, [...items, scaledObject('other', 'web')]);
  expect(queues).toEqual(['named mail', 'scaled jobs']);
});

it('lists each namespace if the whole cluster is forbidden', async () => {
  const { queues } = await play(MANY, [scaledObject('team-3', 'worker')], (namespace) =>
    namespace ? undefined : 403,
  );
  expect(queues).toEqual(['team-3 jobs']);
});

it('lists seldom without KEDA, and never without the trigger', async () => {
  expect((await play(MANY, [], () => 404)).lists).toBe(1);
  expect((await play([policyIn('shop', { crashLoop: {} })], [])).lists).toBe(0);
});
