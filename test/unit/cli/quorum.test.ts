// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { afterCut, calmWorld, type QuorumWorld } from '../../model/quorum-world.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const ask = ({ record, clock }: QuorumWorld, laterMs = 0, name = 'etcd') => {
  const objects = [
    { in: 'quorumgroups', object: { ...record } },
    { in: 'namespaces', object: { metadata: { name: 'db' } } },
  ];
  return say(new CannedTransport(objects), ['quorum', name, '-n', 'db'], {
    now: () => clock.wallMs() + laterMs,
  });
};

it('shows verdict, matrix and moves as the operator recorded them', async () => {
  const { out, code } = await ask(await afterCut());
  expect(out).toMatchInlineSnapshot(`
    "Partial: cut between etcd-0 and etcd-1

    MEMBER            PROBE     etcd-0   etcd-1   etcd-2
    etcd-0            Serving   -        CUT      up
    etcd-1            Serving   CUT      -        up
    etcd-2 (leader)   Serving   up       up       -

    TIME                       FROM     TO       OUTCOME   WHY
    2026-03-01T12:00:20.000Z   etcd-0   etcd-2   Done      etcd-1 cannot reach etcd-0, and etcd-2 reaches all
    "
  `);
  expect(code).toBe(1);
});

it('calls a group fine only while somebody looks at it', async () => {
  const world = await calmWorld();
  expect(await ask(world)).toMatchObject({ code: 0 });
  expect(await ask(world, 180_000)).toMatchObject({
    code: 1,
    out: expect.stringMatching(/^Out of date/),
  });
  expect(await ask(world, 0, 'other')).toMatchObject({
    code: 1,
    complaint: expect.stringContaining('no group other'),
  });
});
