// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { KubernetesEvent } from '../../../src/base/domain/cluster/told-event.ts';
import type { WhyFacts } from '../../../src/console/timeline/activity.ts';
import { rollouts } from '../../../src/console/timeline/rollouts.ts';
import { scalings } from '../../../src/console/timeline/scalings.ts';

const SECOND = 1_000;

/** What the controller of Deployments says: `old 3 5` at a second. */
const step = (second: number, set: string, from: number, to: number): KubernetesEvent => ({
  id: `${second} ${set}`,
  namespace: 'shop',
  kind: 'Deployment',
  name: 'web',
  count: 1,
  by: 'deployment-controller',
  reason: 'ScalingReplicaSet',
  message: `Scaled ${to > from ? 'up' : 'down'} replica set ${set} from ${from} to ${to}`,
  firstMs: second * SECOND,
  lastMs: second * SECOND,
});

const bornAt = (name: string, second: number) => ({
  metadata: { name, creationTimestamp: new Date(second * SECOND).toISOString() },
});

const told = (
  events: readonly KubernetesEvent[],
  more: Partial<WhyFacts> = {},
): readonly string[] =>
  scalings({
    nowMs: 0,
    workload: { metadata: { name: 'web' } },
    kind: 'Deployment',
    pauses: [],
    releases: [],
    holds: [],
    replicaSets: [bornAt('old', 0), bornAt('new', 100)],
    pods: [],
    autoscalers: [],
    scaledObjects: [],
    verticalAutoscalers: [],
    actions: [],
    incidents: [],
    events,
    ...more,
  }).map(({ who, did }) => `${who} ${did}`);

const rollout = [
  step(100, 'new', 0, 1),
  step(101, 'old', 3, 2),
  step(102, 'new', 1, 2),
  step(103, 'old', 2, 1),
  step(104, 'new', 2, 3),
  step(105, 'old', 1, 0),
];

describe('rollouts', () => {
  const time = (second: number) => new Date(second * SECOND).toISOString();
  const set = (name: string, second: number, revisions: readonly number[]) => ({
    metadata: {
      ...bornAt(name, second).metadata,
      annotations: {
        'deployment.kubernetes.io/revision': `${revisions.at(-1)}`,
        ...(revisions.length > 1 && {
          'deployment.kubernetes.io/revision-history': revisions.slice(0, -1).join(),
        }),
      },
    },
  });
  const manager = { manager: 'helm', time: time(0), fieldsV1: { 'f:spec': { 'f:template': {} } } };
  const rollback = {
    metadata: { name: 'rollback' },
    spec: { workload: { uid: 'u' }, undoCommand: 'kubectl rollout undo web --to-revision=2' },
    status: { actedAt: time(400) },
  };
  const listed = (actions: readonly object[]) =>
    rollouts({
      kind: 'Deployment',
      workload: { metadata: { name: 'web', uid: 'u', managedFields: [manager] } },
      replicaSets: [set('old', 0, [1, 3]), set('new', 100, [2, 4])],
      events: [step(400, 'old', 0, 1), step(900, 'new', 0, 1)],
      actions,
      incidents: [],
    } as unknown as WhyFacts).map(({ atMs, who }) => `${atMs / SECOND} ${who}`);

  it('attributes the return that follows a revert to Homeostat', () => {
    const fields = [{ kind: 'Deployment', name: 'web', path: 'spec.template.spec.volumes' }];
    expect(listed([{ ...rollback, spec: { revert: { fields } } }]).slice(2)).toEqual([
      '400 homeostat',
      '900 unknown',
    ]);
  });

  it("attributes Homeostat's rollback to nobody else, even without its HealingAction", () => {
    expect(listed([rollback])).toEqual(['0 helm', '100 somebody', '900 unknown']);
    expect(listed([])).toEqual(['0 helm', '100 somebody', '400 unknown', '900 unknown']);
  });
});

describe('scalings', () => {
  it('says nothing of a rollout', () => {
    expect(told(rollout)).toEqual([]);
  });

  it.each([
    ['one replica', [step(400, 'old', 0, 1), step(420, 'new', 1, 0)]],
    ['Recreate', [step(400, 'new', 1, 0), step(440, 'old', 0, 1)]],
  ])('says nothing of a rollback to the older ReplicaSet: %s', (_, back) => {
    const forth = [step(100, 'new', 0, 1), step(120, 'old', 1, 0)];
    expect(told([...forth, ...back])).toEqual([]);
    expect(told([...forth, ...back, step(900, 'old', 1, 0)])).toEqual([
      'somebody scaled from 1 to 0',
    ]);
  });

  it('tells a scaling right before a rollout, and one right after it', () => {
    const around = [step(90, 'old', 2, 3), ...rollout, step(110, 'new', 3, 1)];
    expect(told(around)).toEqual(['somebody scaled from 2 to 3', 'somebody scaled from 3 to 1']);
  });

  it('is one activity with the autoscaler that asked for it', () => {
    const rescale = {
      ...step(200, '', 0, 0),
      id: 'hpa',
      kind: 'HorizontalPodAutoscaler',
      name: 'load',
      reason: 'SuccessfulRescale',
      message: 'New size: 5; reason: cpu above target',
    };
    expect(told([rescale, step(201, 'new', 3, 5)])).toEqual(['HPA load scaled from 3 to 5']);
    const keda = {
      ...rescale,
      kind: 'ScaledObject',
      name: 'queue',
      reason: 'KEDAScaleTargetDeactivated',
      message: 'Deactivated apps/v1.Deployment shop/web from 2 to 0',
    };
    expect(told([keda, step(200, 'new', 2, 0)])).toEqual(['KEDA queue scaled from 2 to 0']);
  });

  it('names who changed `replicas` last', () => {
    const workload = {
      metadata: {
        name: 'web',
        managedFields: [{ manager: 'kubectl', fieldsV1: { 'f:spec': { 'f:replicas': {} } } }],
      },
    };
    expect(told([step(200, 'new', 3, 4), step(300, 'new', 4, 5)], { workload })).toEqual([
      'somebody scaled from 3 to 4',
      'kubectl scaled from 4 to 5',
    ]);
  });
});
