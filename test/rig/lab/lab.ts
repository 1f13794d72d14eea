// SPDX-License-Identifier: Apache-2.0
// A cluster of several real nodes whose network can be cut. See README.md.
import type { Component } from '../control-plane/component.ts';
import { pauseImage } from '../images/pause-image.ts';
import { NodeNamespaces } from '../real-node/namespaces.ts';
import {
  importArchive,
  type JoinedSite,
  nodeBinaries,
  startContainerd,
  startKubelet,
  startKubeProxy,
} from '../real-node/node-components.ts';
import type { RealNodeCluster } from '../real-node/real-node-cluster.ts';
import { claimWorker } from '../real-node/run-register.ts';
import {
  placesOf,
  runInside,
  startRealNode,
  waitUntilReady,
} from '../real-node/start-real-node.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { createBridge, type Direction, plugIn, setMatrix, workerPlan } from './network.ts';

/** Nobody here asks what containers use. */
const STATS_SECONDS = 60;

/** What one worker needs. */
export interface WorkerOptions {
  readonly images?: readonly string[];
  /** Whether its pods reach Service addresses; false by default. Names are resolved either way. */
  readonly kubeProxy?: boolean;
}

/** A node on the bridge. */
export interface Worker extends JoinedSite {
  readonly kubelet: Component;
}

/** A running lab; it ends with this process at the latest. */
export interface Lab {
  readonly cluster: RealNodeCluster;
  readonly workers: readonly Worker[];
  /** Drops what goes in these directions, and nothing else: `cut([])` heals. */
  cut(directions: readonly Direction[]): Promise<void>;
  /** Removes everything, and throws when something stays. */
  stop(): Promise<void>;
}

const createSite = async (
  cluster: RealNodeCluster,
  index: number,
  workers: number,
): Promise<JoinedSite> => {
  const binaries = await ensureBinaries(nodeBinaries);
  const name = `${cluster.name}-w${index}`;
  const nodeName = `worker-${index}`;
  const { layout, entry } = await placesOf(name);
  const run = await claimWorker(entry, workerPlan(cluster.slot, index));
  const connect = () => plugIn(cluster, run.netns, index, workers);
  const namespaces = await NodeNamespaces.create({ run, layout, nodeName, connect });
  return {
    name,
    nodeName,
    plan: run.plan,
    scratch: run.scratch,
    namespaces,
    binaries,
    controlPlane: cluster,
    // Not the address of its Service, which takes a kube-proxy.
    dnsIp: cluster.nodeIp,
    run: (argv, options = {}) => runInside(namespaces, argv, options),
  };
};

const startWorker = async (
  site: JoinedSite,
  { images = [], kubeProxy }: WorkerOptions,
): Promise<Worker> => {
  await startContainerd(site);
  for (const archive of [await pauseImage(), ...images]) await importArchive(site, archive);
  const kubelet = await startKubelet(site, { statsSeconds: STATS_SECONDS });
  await waitUntilReady(site.controlPlane, site.nodeName, kubelet);
  if (kubeProxy) await startKubeProxy(site);
  return { ...site, kubelet };
};

/** Starts a cluster with these workers and resolves when all are Ready. It needs what a real node needs. */
export const startLab = async (wanted: readonly WorkerOptions[]): Promise<Lab> => {
  const cluster = await startRealNode({ metricsServer: false, statsSeconds: STATS_SECONDS });
  const sites: JoinedSite[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(sites.splice(0).map(({ namespaces }) => namespaces.remove())).finally(
      cluster.stop,
    );
  };
  try {
    await createBridge(cluster);
    for (const index of wanted.keys()) sites.push(await createSite(cluster, index, wanted.length));
    const starts = sites.map((site, index) => startWorker(site, wanted[index]!));
    // After a failure, nothing may still be starting while all is removed.
    await Promise.allSettled(starts);
    const workers = await Promise.all(starts);
    return { cluster, workers, cut: (directions) => setMatrix(cluster, directions), stop };
  } catch (error) {
    await stop();
    throw error;
  }
};
