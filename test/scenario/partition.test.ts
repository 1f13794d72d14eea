// SPDX-License-Identifier: Apache-2.0
// Three etcd pods on three real nodes, the operator and a Collector on a fourth, and packets dropped between them. The short
// form plays the fault that needs a move; S1 to S9 are replayed in test/contract/quorum/recordings.test.ts.
// Then the group loses its majority; quorum-care.long.test.ts adds crashes of the operator to that repair.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { IS_LONG } from '../length.ts';
import { PATIENCE_MS } from '../patience.ts';
import { addVolume, askMember } from '../rig/lab/etcd-pods.ts';
import {
  approve,
  clusterWrites,
  type ObservedLab,
  setPolicy,
  startObservedLab,
  untilSaid,
} from '../rig/lab/observer.ts';
import { flawsOf, play } from '../rig/lab/play.ts';
import {
  corruptMember,
  expectRepaired,
  KEPT,
  kubectl,
  REPAIR_PERMISSIONS,
} from '../rig/lab/repair.ts';
import { FAULTS } from '../rig/lab/scenarios.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

describe.skipIf(skip !== undefined)('etcd in a network that is cut', () => {
  let lab: ObservedLab;
  beforeAll(async () => {
    // Three times the usual, so that a busy machine causes no election.
    lab = await startObservedLab({ size: 3, electionTimeoutMs: 3000 });
  });
  afterAll(() => lab?.stop());

  it.each([...FAULTS].filter(([fault]) => IS_LONG || fault === 'S5'))(
    '%s: the verdict is right, and only what is allowed is done',
    async (_, scenario) => {
      const seen = await play(lab, scenario, { policy: {}, deadlineMs: PATIENCE_MS, holdMs: 2000 });
      expect(flawsOf(scenario, seen), JSON.stringify([seen.verdicts, seen.said])).toEqual([]);
      if (!scenario.needsMove) return;
      expect(seen.leaderAfter).toBe(seen.cast.rest[0]);
      // The follower did starve, and the checker does see what is stale.
      expect(seen.violationWithLocalReads).toBeDefined();
    },
  );

  // Last, because it replaces two members.
  it('recoverQuorum rebuilds the group from the survivor once approved, and deletes only the lost claims', async () => {
    const claims = async () =>
      (await kubectl(lab, 'get', 'pvc', '-o', 'jsonpath={.items[*].metadata.uid}')).split(' ');
    const [claimsBefore, writesBefore] = [await claims(), await clusterWrites(lab)];
    await kubectl(lab, 'apply', '-f', REPAIR_PERMISSIONS);
    await setPolicy(lab, { actions: [{ name: 'recover', recoverQuorum: { after: '10s' } }] });
    await askMember(lab.hosts[1]!, 'kv/put', KEPT);
    for (const member of [0, 2]) {
      await corruptMember(lab, member);
      await addVolume(lab, member, member);
    }
    const { repair } = await untilSaid(lab, 'it asks', (said) => said.repair?.state === 'Asked');
    expect(repair).toMatchObject({ action: 'recoverQuorum', member: 'etcd-1' });
    expect(await clusterWrites(lab)).toEqual(writesBefore);
    await approve(lab);
    await expectRepaired(lab);
    expect((await claims()).map((uid) => claimsBefore.includes(uid))).toEqual([false, true, false]);
  });
});
