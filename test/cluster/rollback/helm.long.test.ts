// SPDX-License-Identifier: Apache-2.0
// Without `revert`, half of an upgrade by the real Helm 3 and 4 is rolled back. `helm rollback` must still work.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { applyingRelease } from '../../../src/kubernetes/objects/helm-fields.ts';
import { mustHelm, helm as runHelm } from '../../chart/helm.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { podsOf } from '../../rig/operator/objects.ts';
import { deploymentOf, LiveShops, settingsOf } from '../revert/live-shops.ts';

const CASES = (['helm3', 'helm'] as const).flatMap((program) =>
  ['harmless', 'bad'].map((mode) => ({ name: `${program}-${mode}`, program, mode })),
);

let shops: LiveShops;

const chartOf = (namespace: string): string => {
  const chart = join(shops.cluster.dir, namespace);
  const web = deploymentOf(namespace, 'web', '{{ .Values.image }}', {
    'checksum/config': '{{ sha256sum .Values.mode }}',
  });
  Object.assign(web.spec, { strategy: { type: 'Recreate' } });
  mkdirSync(join(chart, 'templates'), { recursive: true });
  writeFileSync(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
  writeFileSync(join(chart, 'templates/web.yaml'), stringify(web));
  writeFileSync(
    join(chart, 'templates/settings.yaml'),
    stringify(settingsOf({ MODE: '{{ .Values.mode }}' })),
  );
  return chart;
};

beforeAll(async () => {
  shops = new LiveShops(await startControlPlane({ name: 'helm-half' }));
  await shops.start(
    CASES.map(({ name }) => name),
    { reverts: false },
  );
}, 20 * 60_000);

afterAll(() => shops?.stop());

it.concurrent.each(CASES)(
  '$name',
  async ({ name, program, mode }) => {
    const [{ cluster }, chart] = [shops, chartOf(name)];
    const helm = (...args: string[]) =>
      mustHelm([...args, '-n', name], cluster.kubeconfigPath, program);
    await helm('install', 'shop', chart, '--set=mode=good,image=hangs');
    await shops.healthy(name);
    await helm('upgrade', 'shop', chart, `--set=mode=${mode},image=crashes`);

    const { spec } = await shops.agree(name);
    expect(spec.approvalReason).toContain(`helm rollback shop REVISION -n ${name}`);
    const runsPrevious = async () =>
      (await podsOf(cluster, name)).some(
        (pod) =>
          Object(pod).spec.containers[0].image === 'hangs' &&
          Object(pod.status).phase === 'Running',
      );
    await cluster.waitFor('the previous image runs', runsPrevious, 240_000);
    await shops.until(
      name,
      'the fields are handed back',
      (_, [action]) => action?.status?.doneAt?.[1],
    );
    if (mode === 'harmless') expect(await shops.healthy(name)).toBe('harmless hangs');

    await helm('rollback', 'shop');
    expect(await shops.healthy(name)).toBe('good hangs');
  },
  900_000,
);

it.each(['helm3', 'helm'] as const)(
  'knows whether an edit with kubectl blocks %s',
  async (program) => {
    const [{ cluster }, name] = [shops, `${program}-edited`];
    const upgrade = (image: string, ...flags: string[]) =>
      runHelm(
        [
          'upgrade',
          '-i',
          'shop',
          chartOf(name),
          '--create-namespace',
          '-n',
          name,
          `--set=mode=good,image=${image}`,
          ...flags,
        ],
        cluster.kubeconfigPath,
        program,
      );
    const kubectl = (command: string) => cluster.kubectl([...command.split(' '), '-n', name]);
    await upgrade('first');
    const { stdout } = await kubectl('get deployment/web -o json --show-managed-fields');
    const release = applyingRelease(JSON.parse(stdout), 'template');
    expect(release?.name).toBe(program === 'helm' ? 'shop' : undefined);
    await kubectl('set image deployment/web *=second');
    expect((await upgrade('third')).code).toBe(release ? 1 : 0);
    if (release) expect((await upgrade('third', '--force-conflicts')).code).toBe(0);
  },
  300_000,
);
