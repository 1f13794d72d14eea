// SPDX-License-Identifier: Apache-2.0
// A release has diagnosed two outages from traces, and asks for an undo and for a trial. Then `helm upgrade` replaces it
// by this checkout. Unlike a leak's, these Incidents have a cause and a victim, which the new leader has to take over.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { traitsOf } from '../../src/base/domain/actions/action-traits.ts';
import { actionIdOf, isAwaitingApproval } from '../../src/kubernetes/objects/healing-action.ts';
import { packOciArchive } from '../../tools/image/oci-archive.ts';
import { operatorImage, operatorTree } from '../../tools/image/operator-image.ts';
import type { Stage } from '../bench/heal/stage.ts';
import { ROOT } from '../docs/markdown.ts';
import { build, Shop, startShopStage } from '../rig/outages/shop.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';
import { CHART, mustHelm, NAMESPACE, RELEASE } from './helm.ts';

const { code } = await runCommand('git', ['cat-file', '-e', RELEASE], { cwd: ROOT });
const skip = code === 0 ? await reasonToSkipRealNode() : `this clone lacks the commit ${RELEASE}`;
if (skip !== undefined) console.warn(skip);

const stateOf = (shop: Shop) => ({
  incidents: shop
    .incidents()
    .map(({ metadata }) => metadata.uid)
    .toSorted(),
  causes: Object.fromEntries(
    shop
      .openIncidents()
      .map(({ metadata, status }) => [metadata.name, status?.diagnosis?.cause?.name]),
  ),
  requests: shop
    .actions()
    .filter(isAwaitingApproval)
    .map((each) => ({ uid: each.metadata.uid, role: traitsOf(actionIdOf(each)).role })),
});

describe.skipIf(skip !== undefined)(`an upgrade from ${RELEASE} during outages`, () => {
  let old: string;
  let stage: Stage;
  let shops: readonly Shop[] = [];
  let before: readonly ReturnType<typeof stateOf>[];

  const fieldOf = async (object: string, path: string): Promise<string> =>
    (await stage.cluster.kubectl(['get', object, '-n', NAMESPACE, `-o=jsonpath={${path}}`])).stdout;
  const leader = () => fieldOf('lease/homeostat', '.spec.holderIdentity');

  beforeAll(async () => {
    old = await mkdtemp(join(tmpdir(), 'homeostat-released-'));
    const script = `git -c safe.directory='*' archive ${RELEASE} -- ':!docs' | tar -x -C ${old}
      ln -s "$PWD/node_modules" ${old}/node_modules`;
    expect(await runCommand('bash', ['-ec', script], { cwd: ROOT })).toMatchObject({ code: 0 });
    stage = await startShopStage(old, 'Approve');
    const next = operatorImage(await operatorTree(), 'next');
    await stage.cluster.importImage((await packOciArchive(next, join(old, 'next.oci.tar'))).path);
  });

  afterAll(async () => {
    await Promise.allSettled(shops.map((shop) => shop.close()));
    await stage?.stop();
    await rm(old, { recursive: true, force: true });
  });

  it('begins with a request for an undo, and one for a trial', async () => {
    // The stage has the address of the operator's pod, which the upgrade replaces.
    const endpoint = `http://${await fieldOf('service/homeostat', '.spec.clusterIP')}:4318`;
    const released = new Shop({ ...stage, endpoint }, 'bad-release');
    const unready = new Shop({ ...stage, endpoint }, 'unready');
    shops = [released, unready];
    for (const shop of shops) shop.approves = false;
    await Promise.all(shops.map((shop) => shop.open()));
    await Promise.all([released.upgrade(build('broken')), unready.breakPods('unready')]);
    for (const shop of shops) {
      await shop.until('an approval is requested', () => shop.actions().some(isAwaitingApproval));
      await shop.until("the caller's errors belong to an Incident", () =>
        shop
          .openIncidents()
          .some(({ status }) => status?.problems?.some(({ workload }) => workload === 'edge')),
      );
    }
    before = shops.map(stateOf);
    expect(before).toMatchObject([
      { requests: [{ role: 'Undo' }] },
      { requests: [{ role: 'Trial' }] },
    ]);
  });

  it('keeps the Incidents, their causes and the requests, and adds none', async () => {
    const previous = await leader();
    const flags = ['--reset-then-reuse-values', '--set=image.tag=next', '--wait'];
    await mustHelm(
      ['upgrade', 'homeostat', CHART, '-n', NAMESPACE, ...flags],
      stage.cluster.kubeconfigPath,
    );
    await stage.cluster.waitFor(
      'the new pod leads',
      async () => !['', previous].includes(await leader()),
    );
    // Until its own detectors have fired.
    await Promise.all(shops.map((shop) => shop.watch(90)));
    expect(shops.map(stateOf)).toEqual(before);
    expect(shops.flatMap((shop) => shop.applied())).toEqual([]);
  });

  it("carries the requests out once that release's plugin approves them", async () => {
    for (const shop of shops) shop.approves = true;
    await Promise.all(shops.map((shop) => shop.heals()));
    for (const [index, shop] of shops.entries()) {
      const { requests, incidents } = before[index]!;
      expect(shop.applied().map(({ metadata }) => metadata.uid)).toEqual([requests[0]?.uid]);
      expect(stateOf(shop).incidents).toEqual(incidents);
    }
  });
});
