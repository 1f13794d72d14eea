// SPDX-License-Identifier: Apache-2.0
// A real client of a real etcd that is cut, under a policy of its own that would restart it. The short form runs on the
// model, in test/contract/loop/other-causes.test.ts.
import { afterAll, beforeAll, describe, expect, it, onTestFailed } from 'vitest';
import type { Incident } from '../../src/api/incident.ts';
import { CHART, mustHelm, NAMESPACE } from '../chart/helm.ts';
import { PATIENCE_MS } from '../patience.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';
import { DB, wholeGroup } from '../rig/lab/etcd-pods.ts';
import { API, type ObservedLab, startObservedLab, withdrawnPods } from '../rig/lab/observer.ts';
import { flawsOf, play, settle } from '../rig/lab/play.ts';
import { SCENARIOS } from '../rig/lab/scenarios.ts';
import { startWeb } from '../rig/lab/web.ts';
import { NoticeReceiver } from '../rig/notice-receiver.ts';
import { asking } from '../rig/operator/asking.ts';
import { apply, fastPolicy } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const PLAY = { policy: {}, deadlineMs: PATIENCE_MS, holdMs: 0 };
/** Requests in the 100 s that a baseline takes, and in the minute in which a symptom gets an Incident of its own. */
const [USUAL, MINUTE] = [500, 300];

let lab: ObservedLab;
let receiver: NoticeReceiver;
let web: Awaited<ReturnType<typeof startWeb>>;

const listed = async (plural: string) =>
  (await lab.cluster.request<{ items: Incident[] }>('GET', `${API}/${plural}`)).body.items;

/** A problem may worsen and recover. On a slow machine it is also over for long enough to be resolved. */
const notices = () =>
  receiver.received
    .map(({ body }) => body)
    .filter(({ news }) => !['Worsened', 'Recovered', 'Resolved'].includes(news));

const start = async (): Promise<void> => {
  lab = await startObservedLab({ size: 3, electionTimeoutMs: 3000 });
  const { cluster } = lab;
  receiver = await NoticeReceiver.start(cluster.hostIp);
  const receivers = [{ name: 'people', webhook: { url: receiver.url } }];
  await apply(cluster, [
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'notices', namespace: NAMESPACE },
      stringData: { 'receivers.yaml': JSON.stringify({ receivers }) },
    },
  ]);
  const values = ['--reuse-values', '--set=notices.existingSecret=notices'];
  await mustHelm(
    ['upgrade', 'homeostat', CHART, '-n', NAMESPACE, '--wait', ...values],
    cluster.kubeconfigPath,
  );
  await wholeGroup(lab.hosts);
  web = await startWeb(lab);
  await apply(cluster, [
    fastPolicy(DB, {
      mode: 'Approve',
      targets: [{ name: 'web', kind: 'Deployment', resourceName: 'frontend' }],
      triggers: [{ name: 'errors', errorRate: {} }],
    }),
  ]);
  await Promise.all([settle(lab, {}), web.next(USUAL)]);
};

/** Tells a notice that was sent again, after a timeout or a restart, from one too many. */
const tellOfNotices = async (): Promise<void> => {
  console.log(receiver.received.map(({ body }) => JSON.stringify(body)).join('\n'));
  for (const ask of [
    ['get', 'pods'],
    ['logs', 'deployment/homeostat', '--tail=200'],
  ])
    console.log((await lab.cluster.kubectl([...ask, '-n', NAMESPACE])).stdout);
};

const expectOnlyOfTheGroup = async (count: number): Promise<void> => {
  onTestFailed(tellOfNotices);
  const incidents = await listed('incidents');
  const ask = asking(`--kubeconfig=${lab.cluster.kubeconfigPath}`, '-n', DB);
  for (const { metadata } of incidents)
    console.log(await ask(['explain', `incident/${metadata.name}`]));
  expect(incidents.map(({ spec }) => spec.subject.workload.name)).toEqual(
    new Array(count).fill('etcd'),
  );
  expect(await listed('healingactions')).toEqual([]);
  expect(notices().map(({ news, workload }) => `${news} ${workload.name}`)).toEqual(
    new Array(count).fill('Found etcd'),
  );
};

describe.skipIf(skip !== undefined)('the client of a group that is cut', () => {
  beforeAll(start);
  afterAll(async () => {
    web?.stop();
    await receiver?.close();
    await lab?.stop();
  });

  it('is served again while the cut lasts, and gets no Incident or notice of its own', async () => {
    const meanwhile = async () => {
      await waitFor('a customer fails', async () => (await web.next(1)).has(503));
      await waitFor('it is withdrawn', async () => (await withdrawnPods(lab)).length > 0);
      await waitFor('all are served', async () => [...(await web.next(30))].join() === '200');
      await web.next(MINUTE);
    };
    expect(flawsOf(SCENARIOS.S1, await play(lab, SCENARIOS.S1, { ...PLAY, meanwhile }))).toEqual(
      [],
    );
    await expectOnlyOfTheGroup(1);
  });

  it('stands in the chain of the group where nothing can be done', async () => {
    await waitFor('the last one is closed', async () =>
      (await listed('incidents')).every(({ status }) => status?.closedAt),
    );
    const meanwhile = async () => {
      const beganMs = Date.now();
      const diagnosis = await waitFor(
        'its trouble is told',
        async () =>
          (await listed('incidents')).find(
            ({ status }) => status?.state === 'Open' && status.diagnosis,
          )?.status?.diagnosis,
      );
      console.log(`in the chain after ${Math.round((Date.now() - beganMs) / 1_000)} s`);
      expect(diagnosis).toMatchObject({ cause: { name: 'etcd' }, chain: [{ name: 'frontend' }] });
      await waitFor('people are told of the lost quorum', () => notices().length > 1);
    };
    expect(flawsOf(SCENARIOS.S3, await play(lab, SCENARIOS.S3, { ...PLAY, meanwhile }))).toEqual(
      [],
    );
    await web.next(MINUTE);
    await expectOnlyOfTheGroup(2);
  });
});
