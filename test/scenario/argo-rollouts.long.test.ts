// SPDX-License-Identifier: Apache-2.0
// Leaking Argo Rollouts of one replica on a real node, with the real controller and the chart. Their Services select
// by the template's hash, and their budgets let no pod go.
import { expect, it, onTestFinished } from 'vitest';
import { Driver } from '../../demo/driver.ts';
import { setStage } from '../../demo/stage.ts';
import { PATIENCE_MS } from '../patience.ts';
import { collectorImage } from '../rig/collector/collector-image.ts';
import { nodeCollectorConfig, startNodeCollector } from '../rig/collector/node-collector.ts';
import { startArgoRollouts } from '../rig/control-plane/argo-rollouts.ts';
import { programImages } from '../rig/leaking-programs/images.ts';
import { LEAKING, programObjects, REQUESTS_PER_SECOND } from '../rig/leaking-programs/programs.ts';
import { brokenContainers, evictions } from '../rig/leaking-programs/witness.ts';
import { apply, namespaceObject, podsReady } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const skip = await reasonToSkipRealNode();

const SHOP = 'shop';
const ARGO = { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' };
const PACE = { resolutionSeconds: 1.5, lifeSeconds: 200, cacheShare: 0.2 };
const STRATEGIES = {
  canary: { canary: { stableService: 'canary' } },
  blue: { blueGreen: { activeService: 'blue' } },
};
const NAMES = Object.keys(STRATEGIES);

const objects = Object.entries(STRATEGIES).flatMap(([name, strategy]) => {
  const program = { ...LEAKING.find((each) => each.name === 'unfreed')!, name };
  const [deployment, ...others] = programObjects(SHOP, program, PACE);
  return [...others, { ...deployment, ...ARGO, spec: { ...deployment!.spec, strategy } }];
});

const policy = {
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name: 'leaks', namespace: SHOP },
  spec: {
    mode: 'Auto',
    targets: [{ name: 'all', ...ARGO, selector: {} }],
    triggers: [
      {
        name: 'leak',
        memoryLeak: { resolution: `${PACE.resolutionSeconds}s`, horizon: `${PACE.lifeSeconds}s` },
      },
    ],
    actions: [{ name: 'restart', restart: { argoRollouts: 'Allow' } }],
    verify: { initialDelay: '5s' },
  },
};

it.skipIf(skip !== undefined)(
  'replaces the leaking pod of a Rollout without a lost request',
  async () => {
    const images = (await Promise.all([collectorImage(), programImages()])).flat();
    const stage = await setStage({
      node: 'real',
      name: 'argo',
      images,
      statsSeconds: 1,
      onProgress: console.info,
    });
    onTestFinished(() => stage.stop());
    const { cluster } = stage;
    const get = async (what: string, path: string) =>
      (await cluster.kubectl(['get', what, '-n', SHOP, `-o=jsonpath={${path}}`])).stdout;
    await apply(cluster, [namespaceObject(SHOP)]);
    onTestFinished(await startArgoRollouts(cluster, SHOP));
    await apply(cluster, objects);
    await podsReady(cluster, [SHOP], NAMES.length);
    await apply(cluster, [policy]);
    await startNodeCollector(cluster, await nodeCollectorConfig(cluster.dir, 1));
    await cluster.waitFor('the operator has found the new kind', async () =>
      (await get('healingpolicies', '..telemetry[*].workload')).includes('Rollout/'),
    );
    await Promise.all(
      NAMES.map(async (name) => {
        let url = `http://${await get(`service/${name}`, '.spec.clusterIP')}`;
        await cluster.waitFor(`${name} answers`, async () => (await fetch(url)).ok);
        const driver = new Driver(REQUESTS_PER_SECOND, () => url);
        onTestFinished(() => driver.stop());
        const status = (field: string) =>
          get('healingactions', `.items[?(@.spec.workload.name=="${name}")].status.${field}`);
        await cluster.waitFor(
          `${name} is replaced`,
          async () => (await status('replacement')) !== '',
          PATIENCE_MS + 1_000 * PACE.lifeSeconds,
        );
        url += '/look';
        await cluster.waitFor(
          `${name} is verified`,
          async () => (await status('phase')) === 'Succeeded',
        );
        await driver.stop();
        console.info(`${name}: ${driver.answered} requests were answered`);
        expect(driver.failures).toEqual([]);
        expect(driver.answered).toBeGreaterThan(100);
        expect(await get(`service/${name}`, '.spec.selector')).toContain(
          'rollouts-pod-template-hash',
        );
        expect(await get(`rollout/${name}`, '.status.phase')).toBe('Healthy');
      }),
    );
    const audit = await cluster.audit.read();
    expect(brokenContainers(audit)).toEqual([]);
    expect(evictions(audit, SHOP)).toHaveLength(NAMES.length);
  },
  30 * 60_000,
);
