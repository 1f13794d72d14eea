// SPDX-License-Identifier: Apache-2.0
// One Helm upgrade changes a web server, whose new pods crash, and another workload, which shows no symptom.
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { collectionOf, helmApply } from '../../soak/world/chart.ts';
import { RevertStage, WEB } from './revert-stage.ts';

const OTHER = { ...WEB, name: 'other', labels: { app: 'other' } };
/** The change log keeps only a hash of a name that is this long. */
const PINNED = `example.com/${'team/'.repeat(16)}web:2@sha256:${'f'.repeat(64)}`;
const BACK = { name: 'back', rollback: { startupGrace: '1s' } };
const UNDO = { name: 'undo', revert: { healthyFor: '20s' } };
const SIDECAR = { name: 'proxy', image: 'proxy:1' };

interface Upgrade {
  readonly kind?: string;
  /** The new images of the web server and of the other workload. */
  readonly images?: readonly [string, string];
  readonly actions?: readonly object[];
  readonly mayRevert?: boolean;
}

const otherSpec = (kind: string, image: string): Json => {
  const { labels } = OTHER;
  const template = {
    metadata: { labels },
    spec: { volumes: [], containers: [{ name: 'other', image, args: ['work'] }, SIDECAR] },
  };
  if (kind === 'CronJob') return { schedule: '0 3 * * *', jobTemplate: { spec: { template } } };
  const rolling = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
  return {
    selector: { matchLabels: labels },
    template,
    ...(kind !== 'DaemonSet' && { replicas: 1 }),
    ...(kind === 'Deployment'
      ? { strategy: rolling }
      : { updateStrategy: { type: rolling.type, rollingUpdate: { maxUnavailable: 1 } } }),
  };
};

const firstAction = async ({
  kind = 'Deployment',
  images: [webImage, otherImage] = ['web:2', 'web:2'],
  actions = [BACK, UNDO],
  mayRevert = true,
}: Upgrade) => {
  const place = collectionOf(kind);
  const other = (image: string) => ({
    apiVersion: `${place.group}/v1`,
    kind,
    metadata: OTHER,
    spec: otherSpec(kind, image),
  });
  const stage = await RevertStage.healthy({
    adjust: (web: Json, server: Json) => {
      web.spec.template.spec.containers.push(SIDECAR);
      server.put(place, other('web:1'));
    },
    policy: {
      actions,
      targets: ['Deployment', 'StatefulSet', 'DaemonSet'].map((each) => ({
        name: each.toLowerCase(),
        kind: each,
        selector: {},
      })),
    },
  });
  stage.crashes = ({ containers: [{ image, args }] }) => image === webImage && !args;
  stage.isDenied = ({ verb, name }) => !mayRevert && verb === 'patch' && name === OTHER.name;
  const { spec } = structuredClone(stage.cluster.workload('web'));
  spec.template.spec.containers[0].image = webImage;
  helmApply(stage.cluster, { kind: 'Deployment', metadata: WEB, spec });
  helmApply(stage.cluster, other(otherImage));
  await stage.run(240, () => ['AwaitingApproval', 'Verifying'].includes(stage.action?.phase));
  expect(stage.records, stage.incident?.message).toHaveLength(1);
  return stage.records[0].spec;
};

it.each<Upgrade>([
  {},
  { kind: 'StatefulSet' },
  { kind: 'DaemonSet' },
  { images: [PINNED, PINNED] },
])('asks for one revert of both workloads: %j', async (upgrade) => {
  expect(await firstAction(upgrade)).toMatchObject({
    mode: 'Approve',
    revert: { objects: [{ name: 'web' }, { name: 'other' }] },
  });
});

it.each<Upgrade>([{ actions: [BACK] }, { mayRevert: false }, { kind: 'CronJob' }])(
  'asks before it rolls back the web server alone: %j',
  async (upgrade) => {
    expect(await firstAction(upgrade)).toMatchObject({
      mode: 'Approve',
      action: { rollback: {} },
      approvalCase: { reasons: ['PartialUndo'] },
    });
  },
);

it('rolls back without approval if the other workload shares only an unchanged sidecar', async () => {
  expect(await firstAction({ images: ['web:2', 'mail:2'] })).toMatchObject({
    mode: 'Auto',
    action: { rollback: {} },
  });
});
