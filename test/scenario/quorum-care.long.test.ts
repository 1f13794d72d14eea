// SPDX-License-Identifier: Apache-2.0
// Modes, invariants, crashes of the operator and both repairs, on real etcd on real nodes. The tests share one group, and
// the last three change it for good. Their short forms run on the model, in test/contract/quorum.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { PATIENCE_MS } from '../patience.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';
import { startClients } from '../rig/lab/clients.ts';
import {
  addVolume,
  askMember,
  DB,
  hostsOf,
  signallerOf,
  wholeGroup,
} from '../rig/lab/etcd-pods.ts';
import { violationOf } from '../rig/lab/linearizable.ts';
import {
  API,
  approve,
  clusterWrites,
  killOperator,
  MOVE,
  type ObservedLab,
  setPolicy,
  startObservedLab,
  untilSaid,
  withdrawnPods,
} from '../rig/lab/observer.ts';
import { flawsOf, play, settle } from '../rig/lab/play.ts';
import {
  corruptMember,
  expectRepaired,
  KEPT,
  kubectl,
  REPAIR_PERMISSIONS,
} from '../rig/lab/repair.ts';
import { SCENARIOS } from '../rig/lab/scenarios.ts';
import { apply } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const SPARE = 4;
const TIMES = { deadlineMs: PATIENCE_MS, holdMs: 0 };
/** Twice what the operator takes to move a leader: the time in which a wrong act would show. */
const UNRECORDED_MS = 20_000;

let lab: ObservedLab;
beforeAll(async () => {
  if (skip === undefined)
    lab = await startObservedLab({ size: 3, electionTimeoutMs: 3000, hasSpare: true });
});
afterAll(() => lab?.stop());

const untilIncident = (state: string, words: string) =>
  waitFor(`the Incident is ${state}`, async () => {
    const { body } = await lab.cluster.request<{ items: { status?: { state: string } }[] }>(
      'GET',
      `${API}/incidents`,
    );
    return body.items.find(
      (each) => each.status?.state === state && JSON.stringify(each).includes(words),
    );
  });

describe.skipIf(skip !== undefined)('in a cut', () => {
  it('DryRun only records, Approve waits, and one move is made however often the operator dies', async () => {
    const meanwhile = async ({ leader }: { leader: number }) => {
      await untilSaid(lab, 'it is simulated', ({ moves }) => moves?.[0]?.outcome === 'Simulated');
      await setPolicy(lab, { mode: 'Approve', actions: [MOVE] });
      const asked = await untilSaid(lab, 'it asks', ({ phase }) => phase === 'AwaitingApproval');
      expect(asked).toMatchObject({ leader: `etcd-${leader}`, moves: [{ outcome: 'Simulated' }] });
      await killOperator(lab);
      await approve(lab);
      await untilSaid(lab, 'it is recorded', ({ moves }) => moves?.[1]);
      await killOperator(lab);
      await untilSaid(lab, 'it is done', ({ moves }) => moves?.at(-1)?.outcome === 'Done');
    };
    const seen = await play(lab, SCENARIOS.S5, { ...TIMES, policy: { mode: 'DryRun' }, meanwhile });
    expect(flawsOf(SCENARIOS.S5, seen)).toEqual([]);
  });

  it('nothing is moved while the API server cannot write, and the move follows when it can', async () => {
    const meanwhile = async ({ leader }: { leader: number }) => {
      const store = lab.cluster.component('etcd');
      store.pause();
      try {
        await sleep(UNRECORDED_MS);
        const status = await askMember<{ leader: string; header: { member_id: string } }>(
          lab.hosts[leader]!,
          'maintenance/status',
          {},
        );
        expect(status.leader).toBe(status.header.member_id);
      } finally {
        store.resume();
      }
    };
    const seen = await play(lab, SCENARIOS.S5, { ...TIMES, policy: {}, meanwhile });
    expect(flawsOf(SCENARIOS.S5, seen)).toEqual([]);
  });

  it('an invariant tells of the lost voter, new connections avoid it, and the next operator brings it back', async () => {
    const spec = {
      target: { kind: 'StatefulSet', resourceName: 'etcd' },
      enforcement: 'Monitor',
      quorumMaintained: { spare: 1 },
      for: '1s',
    };
    await settle(lab, {});
    await apply(lab.cluster, [
      {
        apiVersion: 'homeostat.dev/v1alpha1',
        kind: 'InvariantSpec',
        metadata: { name: 'spare', namespace: DB },
        spec,
      },
    ]);
    const meanwhile = async () => {
      await untilIncident('Open', '2 of 3 voters');
      await untilIncident('Open', 'NetworkPartition');
      await waitFor('it is withdrawn', async () => (await withdrawnPods(lab)).length > 0);
      await waitFor('forty new connections in a row are served', async () => {
        for (let count = 0; count < 40; count += 1)
          await askMember(lab.service, 'kv/range', { key: KEPT.key }, 2000, {
            connection: 'close',
          });
        return true;
      });
      await killOperator(lab);
    };
    const seen = await play(lab, SCENARIOS.S1, { ...TIMES, policy: {}, meanwhile });
    expect(flawsOf(SCENARIOS.S1, seen)).toEqual([]);
    await untilIncident('Resolved', '"spare"');
  });
});

describe.skipIf(skip !== undefined)('after a loss', () => {
  it('the member of a dead node is replaced on the spare one, with a crash of the operator at every step', async () => {
    await settle(lab, { actions: [{ name: 'replace', replaceMember: { after: '10s' } }] });
    await askMember(lab.hosts[0]!, 'kv/put', KEPT);
    const clients = startClients(lab.hosts.slice(0, 2), lab.service);
    onTestFinished(clients.stop);
    const before = await clusterWrites(lab);
    const dead = lab.workers[2]!;
    await dead.kubelet.stop('SIGKILL');
    await (await signallerOf(dead))('SIGKILL');
    // In place of the node controller, which waits ten minutes in this rig.
    const status = { conditions: [{ type: 'Ready', status: 'Unknown' }] };
    await kubectl(
      lab,
      'patch',
      'node',
      dead.nodeName,
      '--subresource=status',
      '-p',
      JSON.stringify({ status }),
    );
    await untilSaid(lab, 'rights are missed', ({ repair }) =>
      repair?.message?.includes('forbidden'),
    );
    await kubectl(lab, 'apply', '-f', REPAIR_PERMISSIONS);
    await untilSaid(lab, 'the node is missed', ({ repair }) => repair?.reason === 'NotFenced');
    await kubectl(
      lab,
      'taint',
      'node',
      dead.nodeName,
      'node.kubernetes.io/out-of-service:NoExecute',
    );
    await addVolume(lab, SPARE, 2);
    const asked = await untilSaid(lab, 'it asks', ({ repair }) => repair?.state === 'Asked');
    expect(await clusterWrites(lab)).toEqual(before);
    expect(await kubectl(lab, 'get', 'pvc', 'data-etcd-2')).toContain('Bound');
    await approve(lab);
    for (const step of asked.repair!.steps.keys()) {
      await untilSaid(lab, `step ${step} is done`, ({ repair }) => repair!.done > step);
      await killOperator(lab);
    }
    await expectRepaired(lab);
    await clients.stop();
    expect(violationOf(clients.history)).toBeUndefined();
    expect(await kubectl(lab, 'get', 'pod', 'etcd-2', '-o', 'wide')).toContain(`worker-${SPARE}`);
    expect(await kubectl(lab, 'get', 'pv', ...asked.repair!.members[2]!.volumes)).toContain(
      'Released',
    );
  });

  it('a group whose majority has lost its data starts anew from the survivor, with a crash of the operator between every two steps', async () => {
    await setPolicy(lab, { actions: [{ name: 'recover', recoverQuorum: { after: '10s' } }] });
    // With a log as long as any real one, the learners have to be woken.
    for (let entries = 0; entries <= 5_000; entries += 10)
      await Promise.all(Array.from({ length: 10 }, () => askMember(lab.hosts[1]!, 'kv/put', KEPT)));
    for (const [worker, member] of [
      [0, 0],
      [SPARE, 2],
    ] as const) {
      await corruptMember(lab, worker);
      await addVolume(lab, worker, member);
    }
    const { repair } = await untilSaid(lab, 'it asks', (said) => said.repair?.state === 'Asked');
    expect(repair).toMatchObject({ action: 'recoverQuorum', member: 'etcd-1' });
    // The snapshot that is advised can be taken without a majority.
    const snapshot = await fetch(`http://${lab.hosts[1]}:2379/v3/maintenance/snapshot`, {
      method: 'POST',
      body: '{}',
    });
    expect(await snapshot.text()).toContain('"blob"');
    await approve(lab);
    for (const step of repair!.steps.slice(0, -1).keys()) {
      await untilSaid(lab, `step ${step} is done`, (said) => said.repair!.done > step);
      await killOperator(lab);
    }
    await expectRepaired(lab);
    expect(await kubectl(lab, 'get', 'pod', 'etcd-1', '-o', 'jsonpath={.metadata}')).not.toContain(
      'force-new',
    );
  });
});

describe.skipIf(skip !== undefined)('before a restart', () => {
  it('a leader whose pod is deleted hands over, and nobody else is elected', async () => {
    await setPolicy(lab, {});
    await untilSaid(lab, 'it is healthy', ({ verdict }) => verdict === 'Healthy');
    const before = await wholeGroup(await hostsOf(lab, 3));
    const from = `etcd-${before.leader}`;
    await kubectl(lab, 'delete', 'pod', from);
    const after = await wholeGroup(await hostsOf(lab, 3));
    const { moves } = await untilSaid(lab, 'it is whole', ({ verdict }) => verdict === 'Healthy');
    expect(moves?.at(-1)).toMatchObject({
      from,
      to: `etcd-${after.leader}`,
      outcome: 'Done',
      message: expect.stringContaining('is being deleted'),
    });
    expect(after.term).toBe(before.term + 1);
  });
});
