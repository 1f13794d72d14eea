// SPDX-License-Identifier: Apache-2.0
// A release, built from the history of this repository, runs on a real node until it has open Incidents and a
// pending approval. Then `helm upgrade` replaces it by this checkout.
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Incident } from '../../src/api/incident.ts';
import { ROOT, textOf } from '../docs/markdown.ts';
import type { NoticeReceiver } from '../rig/notice-receiver.ts';
import { apply } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';
import {
  CRASHING_APP,
  startTutorialCluster,
  type TutorialCluster,
} from '../rig/tutorial/cluster.ts';
import { NO_POLICY, RELEASE } from './helm.ts';

const WORKLOADS = ['crashing', 'leaky', 'pair'];
/** A busy machine must not cost the leader its Lease. */
const VALUES =
  'notices.existingSecret=homeostat-notices,lease.duration=45s,lease.renewDeadline=35s';

const { code } = await runCommand('git', ['cat-file', '-e', RELEASE], { cwd: ROOT });
const skip = code === 0 ? await reasonToSkipRealNode() : `this clone lacks the commit ${RELEASE}`;
if (skip !== undefined) console.warn(skip);

const LEAKY_APP = textOf('examples/tutorial/leaky-app.yaml').replace(
  'memory: 512Mi',
  'memory: 1Gi',
);
const LEAK = { memoryLeak: { resolution: '1s', horizon: '20m' } };

const policyFor = (name: string, mode: string, trigger: object) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name, namespace: 'tutorial' },
  spec: {
    mode,
    targets: [{ name: 'app', kind: 'Deployment', resourceName: name }],
    triggers: [{ name: 'fault', ...trigger }],
    actions: [{ name: 'restart', restart: {} }],
    verify: { initialDelay: '5s', window: '15s', interval: '1s' },
  },
});

const uidOf = ({ metadata }: Incident | HealingAction) => metadata.uid;
const workloadOf = ({ spec }: Incident) => spec.subject.workload.name;
const isOpen = ({ status }: Incident) => status !== undefined && status.state !== 'Resolved';

describe.skipIf(skip !== undefined)(`an upgrade from ${RELEASE}`, () => {
  let tutorial: TutorialCluster;
  let slack: NoticeReceiver;
  let before: readonly Incident[];
  let request: HealingAction;
  let sentCommand: string;

  const items = async <Item>(kind: string): Promise<readonly Item[]> => {
    const path = `/apis/homeostat.dev/v1alpha1/namespaces/tutorial/${kind}`;
    return (await tutorial.cluster.request<{ items: readonly Item[] }>('GET', path)).body.items;
  };
  const incidents = () => items<Incident>('incidents');
  const actions = () => items<HealingAction>('healingactions');
  const commandsSent = (): readonly string[] =>
    slack.received.flatMap(({ body }) => /kubectl homeostat approve [^\n`]+/.exec(body.text) ?? []);

  beforeAll(async () => {
    tutorial = await startTutorialCluster('upgrade', 'next');
    const { cluster, shell } = tutorial;
    const old = `${cluster.dir}/released`;
    await shell(`mkdir ${old}
      git -c safe.directory='*' archive ${RELEASE} -- ':!test/fixtures' ':!docs' | tar -x -C ${old}
      ln -s "$PWD/node_modules" ${old}/node_modules
      node -e 'await (await import("${old}/tools/image/build-image.ts")).packImageArchive()'`);
    await cluster.importImage(`${old}/dist/image.oci.tar`);
    slack = await tutorial.startSlack();
    await shell(
      `helm install homeostat ${old}/charts/homeostat -n homeostat-system --set ${VALUES} --wait`,
    );
    const pair = LEAKY_APP.replaceAll('leaky', 'pair').replace('replicas: 1', 'replicas: 2');
    for (const input of [LEAKY_APP, pair]) await cluster.kubectl(['apply', '-f', '-'], { input });
    await shell(CRASHING_APP);
    await apply(cluster, [
      policyFor('leaky', 'Approve', LEAK),
      policyFor('pair', 'Observe', LEAK),
      policyFor('crashing', 'Approve', { crashLoop: {} }),
    ]);
  }, 25 * 60_000);

  afterEach(async () => {
    console.log(await tutorial.shell('kubectl get incidents,healingactions,pods -n tutorial'));
  });

  afterAll(async () => {
    await slack?.close();
    await tutorial?.cluster.stop();
  });

  it('begins with Incidents for leaks and a crash loop, and a request', async () => {
    const { waitFor } = tutorial.cluster;
    sentCommand = await waitFor('an approval is asked for', () => commandsSent()[0], 9 * 60_000);
    before = await waitFor('all Incidents are open', async () => {
      const open = (await incidents()).filter(isOpen);
      return open.length === WORKLOADS.length && open;
    });
    expect(before.map(workloadOf).toSorted()).toEqual(WORKLOADS);
    const all = await actions();
    expect(all).toMatchObject([{ status: { phase: 'AwaitingApproval' } }]);
    request = all[0]!;
  });

  it('carries the Incidents on, one for each problem', async () => {
    await tutorial.shell(
      `helm upgrade homeostat charts/homeostat -n homeostat-system --reset-then-reuse-values ${NO_POLICY} --set image.tag=next --wait`,
    );
    const open = await tutorial.cluster.waitFor('three Incidents are counted', async () => {
      const all = (await incidents()).filter(isOpen);
      return all.length === 3 && all.every(({ status }) => status?.occurrences) && all;
    });
    expect(open.map(workloadOf).toSorted()).toEqual(WORKLOADS);
    const all = await incidents();
    expect(all.map(uidOf).toSorted()).toEqual(before.map(uidOf).toSorted());
  });

  it('accepts the command that the release before has sent, and replaces the pod', async () => {
    const pending = { metadata: { uid: uidOf(request) }, status: { phase: 'AwaitingApproval' } };
    expect(await actions()).toMatchObject([pending]);
    // A message about a worse impact repeats the request.
    expect(new Set(commandsSent())).toEqual(new Set([sentCommand]));
    // The plugin exits with 1 while an approval waits. This one does: a memory history at 1s is not handed over.
    console.log(await tutorial.shell(`${sentCommand} || true`));
    expect(await items('healingapprovals')).toHaveLength(1);
    const ended = await tutorial.cluster.waitFor(
      'the action has ended',
      async () =>
        (await actions()).find((each) => uidOf(each) === uidOf(request) && each.status?.finishedAt),
      10 * 60_000,
    );
    expect(ended.status).toMatchObject({ phase: 'Succeeded' });
    expect(await tutorial.shell('kubectl get pods -n tutorial -o name')).not.toContain(
      request.spec.target.name,
    );
    // The new pod leaks too, so the Incident may stay open.
    await tutorial.cluster.waitFor('its Incident counts the replacement', async () =>
      (await incidents()).some(
        (each) => workloadOf(each) === 'leaky' && each.status?.occurrences?.replacements === 1,
      ),
    );
    expect((await incidents()).map(uidOf).toSorted()).toEqual(before.map(uidOf).toSorted());
  });
});
