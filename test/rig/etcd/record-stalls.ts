// SPDX-License-Identifier: Apache-2.0
// Records real etcd while the disk of one member hangs: `node test/rig/etcd/record-stalls.ts [NAME...]`.
// strace holds that process's own fsync calls, so the machine's disk is not touched. It needs the right to trace.
// `stalled-leader-3.4` is `stalled-leader` with Debian's etcd.
import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { createEtcdAdapter } from '../../../src/control/quorum/adapters/etcd/adapter.ts';
import { PROBE_MS } from '../../../src/control/quorum/deadline.ts';
import { type Frame, writeRecording } from '../lab/recording.ts';
import { type LoopbackMember, startLoopbackGroup } from './loopback-group.ts';

const STALLS = {
  'stalled-leader': { isLeader: true, delayS: 600 },
  'stalled-follower': { isLeader: false, delayS: 600 },
  'slow-leader': { isLeader: true, delayS: 4 },
};
const [BEFORE_MS, STALL_MS, AFTER_MS] = [15_000, 100_000, 30_000];

const adapter = createEtcdAdapter({});

const probe = async ({ at, metrics }: LoopbackMember): Promise<Frame['members'][number]> => {
  const due = AbortSignal.timeout(PROBE_MS);
  const [view, membership, proof, text] = await Promise.all([
    adapter.view(at, due),
    adapter.membership(at, 'local', due),
    adapter.proveCommit(at, due),
    Promise.race([metrics().catch(() => ''), sleep(PROBE_MS, '')]),
  ]);
  return {
    view,
    membership,
    proof,
    metrics: text.match(/^etcd_network_(active_peers|peer_received_bytes_total).*/gm) ?? [],
  };
};

/** An idle member never syncs. */
const write = ({ at }: LoopbackMember): Promise<unknown> =>
  fetch(`http://${at.host}:${at.port}/v3/kv/put`, {
    method: 'POST',
    body: '{"key":"YQ=="}',
    signal: AbortSignal.timeout(PROBE_MS),
  })
    .then((response) => response.text())
    .catch(() => undefined);

const record = async (name: string, { isLeader, delayS }: (typeof STALLS)['slow-leader']) => {
  const { members, stop } = await startLoopbackGroup(3, ['--unsafe-no-fsync=false']);
  const frames: Promise<Frame>[] = [];
  const stallMs = performance.now() + BEFORE_MS;
  const watchUntil = async (endMs: number) => {
    for (let atMs = 1_000 * frames.length - BEFORE_MS; atMs < endMs; atMs += 1_000) {
      await sleep(Math.max(0, stallMs + atMs - performance.now()));
      frames.push(Promise.all(members.map(probe)).then((all) => ({ atMs, members: all })));
      for (const member of members) void write(member);
    }
  };
  await watchUntil(0);
  const leader = (await frames.at(-1)!).members.findIndex(
    ({ view }) => view.kind === 'ok' && view.value.leader === view.value.id,
  );
  const follower = (leader + 1) % 3;
  const { pid } = members[isLeader ? leader : follower]!.program;
  const calls = 'fsync,fdatasync';
  const strace = spawn(
    'strace',
    [
      '-fqq',
      '-o/dev/null',
      `-p${pid}`,
      `-etrace=${calls}`,
      `-einject=${calls}:delay_enter=${delayS}s`,
    ],
    { stdio: 'inherit' },
  );
  await watchUntil(STALL_MS);
  if (!strace.kill('SIGKILL')) throw new Error('strace has ended early');
  await watchUntil(STALL_MS + AFTER_MS);
  const cast = { leader, follower, rest: [(leader + 2) % 3], observer: 3 };
  writeRecording(name, 3, { cast, frames: await Promise.all(frames) });
  await stop();
};

const names = process.argv.slice(2);
await Promise.all(
  Object.entries(STALLS)
    .filter(([name]) => names.length === 0 || names.includes(name))
    .map(([name, stall]) => record(name, stall)),
);
adapter.close();
