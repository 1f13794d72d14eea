// SPDX-License-Identifier: Apache-2.0
// Bad upgrades by the real Helm 3 and 4 are undone. Whatever their owner does next must work.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { stringify } from 'yaml';
import { mustHelm } from '../../chart/helm.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { isReady, podsOf } from '../../rig/operator/objects.ts';
import { deploymentOf, LiveShops, settingsOf } from './live-shops.ts';

vi.setConfig({ maxConcurrency: 12 });

const ATOMIC = { helm3: '--atomic', helm: '--rollback-on-failure' } as const;
const CASES = (['helm3', 'helm'] as const).flatMap((program) =>
  [false, true].flatMap((isAtomic) =>
    (['rollback', 'correction', 'repeat'] as const).map((next) => ({
      name: `${program}${isAtomic ? '-atomic' : ''}-${next}`,
      program,
      isAtomic,
      next,
    })),
  ),
);

let shops: LiveShops;

const chartOf = (namespace: string, workloads: readonly string[]): string => {
  const chart = join(shops.cluster.dir, namespace);
  const checksum = { 'checksum/config': '{{ sha256sum .Values.mode }}' };
  const objects = [
    settingsOf({ MODE: '{{ .Values.mode }}' }),
    ...workloads.map((name) => deploymentOf(namespace, name, '{{ .Values.image }}', checksum)),
  ];
  mkdirSync(join(chart, 'templates'), { recursive: true });
  writeFileSync(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
  writeFileSync(
    join(chart, 'templates/all.yaml'),
    objects.map((each) => stringify(each)).join('---\n'),
  );
  return chart;
};

beforeAll(async () => {
  shops = new LiveShops(await startControlPlane({ name: 'helm' }));
  await shops.start(CASES.map(({ name }) => name));
}, 20 * 60_000);

afterAll(() => shops?.stop());

it.concurrent.each(CASES)(
  '$name',
  async ({ name, program, isAtomic, next }) => {
    // One shape changes only a setting and its checksum, the other also the images of two Deployments.
    const [workloads, bad] = isAtomic
      ? [['web'], 'mode=bad,image=one']
      : [['web', 'worker'], 'mode=bad,image=two'];
    const chart = chartOf(name, workloads);
    const helm = (...args: string[]) =>
      mustHelm([...args, '-n', name], shops.cluster.kubeconfigPath, program);
    const upgrade = (values: string) =>
      helm(
        'upgrade',
        '--install',
        'shop',
        chart,
        `--set=${values}`,
        ...(isAtomic ? [ATOMIC[program]] : []),
      );
    // The first pods serve throughout.
    const state = async () => [
      await shops.healthy(name),
      (await podsOf(shops.cluster, name)).filter(isReady).map(({ metadata }) => metadata.uid),
    ];
    await upgrade('mode=good,image=one');
    const before = await state();
    await shops.known(name, workloads.length + 1);

    const deploys = next === 'repeat' ? 2 : 1;
    for (let count = 0; count < deploys; count += 1) {
      const approve = async () => {
        // A quick approval would take the values back before the operator has looked at them.
        if (count > 0)
          await shops.until(name, 'the return is reported', (_, actions) =>
            actions.some(({ status }) => status?.changeReturned),
          );
        return shops.approve(name);
      };
      const [, { spec }] = await Promise.all([upgrade(bad), approve()]);
      expect(spec.revert?.objects.map((each) => each.name).sort()).toEqual([
        'settings',
        ...workloads,
      ]);
      expect(spec.approvalReason).toContain(`helm rollback shop REVISION -n ${name}`);
      expect(await state()).toEqual(before);
    }
    if (next === 'rollback') {
      await helm('rollback', 'shop', '--wait');
      expect(await state()).toEqual(before);
    } else {
      await upgrade('mode=better,image=two');
      expect(await shops.healthy(name)).toBe(['better', ...workloads.map(() => 'two')].join(' '));
    }
    const actions = await shops.until(
      name,
      'it is resolved',
      (incidents, all) => incidents.every(({ status }) => status?.state === 'Resolved') && all,
    );
    expect(actions).toHaveLength(deploys);
  },
  900_000,
);
