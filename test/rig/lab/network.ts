// SPDX-License-Identifier: Apache-2.0
// The network of a lab. The bridge lies in the namespace of the cluster's first node, so it goes with that.
//
//   this machine ── first node: control plane, DNS     198.18.k.129
//                     └─ bridge ─┬─ port0: worker 0    198.18.k.130, pods 10.(244+k).1.0/24
//                                └─ port1: worker 1    198.18.k.131, pods 10.(244+k).2.0/24
//
// The matrix holds ports, not addresses: a cut takes a worker's pods with it, whichever addresses they get.
import { type AddressPlan, planOf } from '../real-node/address-plan.ts';
import { ip } from '../real-node/namespaces.ts';
import type { RealNodeCluster } from '../real-node/real-node-cluster.ts';

/** One direction between two workers, by their numbers. */
export type Direction = readonly [from: number, to: number];

/** Returns both directions between all workers that are on different sides. */
export const between = (...sides: readonly (readonly number[])[]): readonly Direction[] =>
  sides.flatMap((side) => {
    const others = sides.filter((other) => other !== side).flat();
    return side.flatMap((from) => others.map((to) => [from, to] as const));
  });

/** ARP passes, so that a cut shows as silence and never as "no route to host". */
const MATRIX = `table bridge lab {
  set cut {
    type ifname . ifname
  }
  chain matrix {
    type filter hook forward priority 0; policy accept;
    ether type ip iifname . oifname @cut drop
  }
}
`;

const gatewayOf = (slot: number): string => `198.18.${slot}.129`;

/** Returns the addresses of a worker. */
export const workerPlan = (slot: number, index: number): AddressPlan => ({
  ...planOf(slot),
  nodeIp: `198.18.${slot}.${130 + index}`,
  podCidr: `10.${244 + slot}.${1 + index}.0/24`,
});

const nft = async (cluster: RealNodeCluster, input: string): Promise<void> => {
  const { code, stderr } = await cluster.exec(['nft', '-f', '-'], { input });
  if (code !== 0) throw new Error(`the partition matrix was not set: ${stderr}`);
};

/** Makes the bridge, with nothing cut. */
export const createBridge = async (cluster: RealNodeCluster): Promise<void> => {
  const { netnsName, slot, nodeIp } = cluster;
  // Without an address of its own a bridge takes the lowest of its ports, and changes it as they come.
  await ip(
    '-n',
    netnsName,
    'link',
    'add',
    'lab',
    'address',
    '02:00:00:00:00:01',
    'up',
    'type',
    'bridge',
  );
  await ip('-n', netnsName, 'address', 'add', `${gatewayOf(slot)}/25`, 'dev', 'lab');
  await ip('route', 'add', `198.18.${slot}.128/25`, 'via', nodeIp);
  await nft(cluster, MATRIX);
};

/** Plugs a worker's namespace into the bridge. Like the first node it gets no default route. */
export const plugIn = async (
  { netnsName, slot }: RealNodeCluster,
  netns: string,
  index: number,
  workers: number,
): Promise<void> => {
  const { nodeIp, podCidr, linkCidr } = workerPlan(slot, index);
  const port = `port${index}`;
  await ip(
    '-n',
    netnsName,
    'link',
    'add',
    port,
    'type',
    'veth',
    'peer',
    'name',
    'eth0',
    'netns',
    netns,
  );
  await ip('-n', netnsName, 'link', 'set', port, 'master', 'lab', 'up');
  await ip('-n', netnsName, 'route', 'add', podCidr, 'via', nodeIp);
  await ip('-n', netns, 'address', 'add', `${nodeIp}/25`, 'dev', 'eth0');
  await ip('-n', netns, 'link', 'set', 'eth0', 'up');
  for (const range of [linkCidr, planOf(slot).podCidr]) {
    await ip('-n', netns, 'route', 'add', range, 'via', gatewayOf(slot));
  }
  for (let other = 0; other < workers; other += 1) {
    const plan = workerPlan(slot, other);
    if (other !== index) await ip('-n', netns, 'route', 'add', plan.podCidr, 'via', plan.nodeIp);
  }
};

/** Replaces the matrix in one step. */
export const setMatrix = (cluster: RealNodeCluster, cut: readonly Direction[]): Promise<void> => {
  const lines = cut.map(
    ([from, to]) => `add element bridge lab cut { "port${from}" . "port${to}" }\n`,
  );
  return nft(cluster, `flush set bridge lab cut\n${lines.join('')}`);
};
