// SPDX-License-Identifier: Apache-2.0
// What the tests of `replaceMember` and `recoverQuorum` share.
import { join } from 'node:path';
import { expect, onTestFailed } from 'vitest';
import { askMember, DB, hostsOf, signallerOf, wholeGroup } from './etcd-pods.ts';
import type { Lab } from './lab.ts';
import { untilSaid } from './observer.ts';

export const REPAIR_PERMISSIONS = join(import.meta.dirname, '../../../examples/repair/rights.yaml');

/** An entry that must survive a repair. */
export const KEPT = { key: btoa('kept'), value: btoa('from before') };

export const kubectl = async ({ cluster }: Lab, ...args: readonly string[]): Promise<string> => {
  const { code, stdout, stderr } = await cluster.kubectl(['-n', DB, ...args]);
  expect(code, stderr).toBe(0);
  return stdout;
};

/** Overwrites the database file on a worker, so that its member cannot start again. */
export const corruptMember = async ({ workers }: Lab, index: number): Promise<void> => {
  const worker = workers[index]!;
  const script = 'cd /var/lib/volume-*/etcd/member/snap && echo ruined >new && mv new db';
  expect(await worker.run(['sh', '-c', script])).toMatchObject({ code: 0 });
  await (await signallerOf(worker))('SIGKILL');
};

export const expectRepaired = async (lab: Lab): Promise<void> => {
  // The QuorumGroup says only that a member does not join; the member's log says why.
  onTestFailed(async () => {
    console.log(await kubectl(lab, 'get', 'pods,pvc', '-o', 'wide'));
    console.log(
      await kubectl(lab, 'logs', '-l', 'app=etcd', '--prefix', '--tail=60', '--ignore-errors'),
    );
  });
  await untilSaid(
    lab,
    'it is repaired',
    ({ repair, verdict }) => repair?.state === 'Done' && verdict === 'Healthy',
  );
  const hosts = await hostsOf(lab, 3);
  await wholeGroup(hosts);
  for (const host of hosts)
    expect(await askMember(host, 'kv/range', { key: KEPT.key })).toMatchObject({ kvs: [KEPT] });
};
