// SPDX-License-Identifier: Apache-2.0
/** CronJobs and CI pods. They use the image of their event's service, and do not disturb it. */
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { Dice } from '../dice.ts';
import { type Event, NAMESPACE } from '../episode.ts';
import { BACKOFF_LIMIT, batchSpec, CronJob, PERIOD_S, runPod } from '../world/batch.ts';
import type { World } from '../world/world.ts';
import type { EventKind } from './event-kind.ts';

/** The name of each object of the event begins with this. */
export const batchNameOf = ({ kind, atS }: Event): string => `${kind}-${atS}s`;

const imageOf = ({ cluster }: World, { service }: Event): string =>
  cluster.workload(service).spec.template.spec.containers[0].image;

const EXITS = {
  failing: Array(BACKOFF_LIMIT + 1).fill('Error'),
  'out-of-memory': Array(BACKOFF_LIMIT + 1).fill('OOMKilled'),
  retry: ['Error', 'OOMKilled', 'Error', 'Completed'],
  'retry-in-place': ['Error', 'Error', 'Completed'],
  suspended: ['Completed'],
} as const;

/** The variant applies for `size` seconds. The event lasts until the next run has succeeded. */
export const cronJob: EventKind = {
  name: 'cron-job',
  weight: 3,
  changes: 'batch',
  variants: Object.keys(EXITS),
  touches: () => [],
  draw: (dice, variant) => {
    const size = dice.whole(PERIOD_S, (variant === 'suspended' ? 5 : 3) * PERIOD_S);
    return { size, forS: size + PERIOD_S + 30 };
  },
  prepare: (world, event) => {
    const { variant, atS, size } = event;
    const restartPolicy = variant === 'retry-in-place' ? 'OnFailure' : 'Never';
    const spec = batchSpec(imageOf(world, event), restartPolicy);
    const job = new CronJob(world, batchNameOf(event), spec, (second) =>
      second >= atS && second < atS + size ? EXITS[variant as keyof typeof EXITS] : ['Completed'],
    );
    if (variant !== 'suspended') return;
    world.at(atS, () => job.suspend(true));
    world.at(atS + size, () => job.suspend(false));
  },
  happen: () => undefined,
};

const OWNERS: Readonly<Record<string, string>> = {
  Workflow: 'argoproj.io/v1alpha1',
  EphemeralRunner: 'actions.github.com/v1alpha1',
};

/** `size` pods come and go. Some pull their image for minutes, and half of them fail. A Workflow owns all of its pods. */
export const ciPods: EventKind = {
  name: 'ci-pods',
  weight: 1,
  changes: 'batch',
  variants: [...Object.keys(OWNERS), 'no-owner'],
  touches: () => [],
  draw: (dice) => ({ size: dice.whole(4, 12), forS: 480 }),
  happen: (world, event) => {
    const [{ variant: kind, atS, size }, dice] = [event, new Dice(event.atS)];
    for (let index = 0; index < size; index += 1) {
      const name = `${batchNameOf(event)}-${index}`;
      const owner = kind === 'Workflow' ? batchNameOf(event) : name;
      const ownerReferences = OWNERS[kind] && [
        { apiVersion: OWNERS[kind], kind, name: owner, uid: `uid-${owner}`, controller: true },
      ];
      const metadata = { name, namespace: NAMESPACE, ownerReferences };
      const run = {
        startS: dice.pick([2, 10, 150]),
        runS: dice.whole(3, 120),
        exits: [dice.pick(['Completed', 'Completed', 'Error', 'OOMKilled'])],
      };
      world.at(atS + dice.whole(0, 180), () => {
        const endS = runPod(world, { metadata, spec: batchSpec(imageOf(world, event)) }, run);
        if (kind !== 'Workflow')
          world.at(endS + 5, () => world.cluster.server.remove(PODS, metadata));
      });
    }
  },
};
