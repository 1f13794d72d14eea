// SPDX-License-Identifier: Apache-2.0
// Runs in the network of the observer's worker, and prints a frame a second of the members whose addresses it is given.
import { createEtcdAdapter } from '../../../src/control/quorum/adapters/etcd/adapter.ts';
import { type Frame, toText } from './recording.ts';

const KEPT = /^etcd_network_(active_peers|peer_received_bytes_total)\{/;
const adapter = createEtcdAdapter({});

const look = async (host: string): Promise<Frame['members'][number]> => {
  const at = { host, port: 2379, serverName: '' };
  const due = AbortSignal.timeout(1500);
  const [view, membership, proof, text] = await Promise.all([
    adapter.view(at, due),
    adapter.membership(at, 'local', due),
    adapter.proveCommit(at, due),
    fetch(`http://${host}:2379/metrics`, { signal: AbortSignal.timeout(1000) })
      .then((reply) => reply.text())
      .catch(() => ''),
  ]);
  return { view, membership, proof, metrics: text.split('\n').filter((line) => KEPT.test(line)) };
};

setInterval(async () => {
  const atMs = Date.now();
  console.log(toText({ atMs, members: await Promise.all(process.argv.slice(2).map(look)) }));
}, 1000);
