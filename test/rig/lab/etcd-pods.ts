// SPDX-License-Identifier: Apache-2.0
// etcd as a StatefulSet: member N on worker N, held there by its local volume. This process reaches every member past
// all cuts, and without the operator's code: what it reads is the truth that the operator is judged by.
import { waitFor } from '../control-plane/wait-for.ts';
import { packImage } from '../images/pack-image.ts';
import { apply, namespaceObject } from '../operator/objects.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import type { Lab } from './lab.ts';

/** Namespace of the StatefulSet `etcd`. */
export const DB = 'db';
const IMAGE = 'etcd:lab';
const VOLUME = '/var/lib/lab-volume';

/** The shape of a group. */
export interface GroupOptions {
  readonly size: number;
  readonly electionTimeoutMs: number;
}

/** Packs an image with nothing but etcd, and returns the path of its archive. */
export const etcdImage = async (): Promise<string> => {
  const { etcd } = await ensureBinaries(['etcd']);
  return packImage({
    name: IMAGE,
    tree: [{ path: 'etcd', from: etcd, mode: 0o755 }],
    entrypoint: ['/etcd'],
  });
};

const storage = { accessModes: ['ReadWriteOnce'], storageClassName: '' };

const volumeOn = (nodeName: string, index: number) => ({
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name: nodeName },
  spec: {
    ...storage,
    capacity: { storage: '1Gi' },
    local: { path: VOLUME },
    claimRef: { namespace: DB, name: `data-etcd-${index}` },
    nodeAffinity: {
      required: {
        nodeSelectorTerms: [
          {
            matchExpressions: [
              { key: 'kubernetes.io/hostname', operator: 'In', values: [nodeName] },
            ],
          },
        ],
      },
    },
  },
});

const workload = ({ size, electionTimeoutMs }: GroupOptions) => {
  const metadata = { name: 'etcd', namespace: DB };
  const labels = { app: 'etcd' };
  const url = (pod: string, port: number) => `http://${pod}.etcd.${DB}.svc.cluster.local:${port}`;
  const peers = Array.from(
    { length: size },
    (_, index) => `etcd-${index}=${url(`etcd-${index}`, 2380)}`,
  );
  const container = {
    name: 'etcd',
    image: IMAGE,
    imagePullPolicy: 'Never',
    env: [{ name: 'POD', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
    args: [
      '--name=$(POD)',
      '--data-dir=/data/etcd',
      `--initial-cluster=${peers.join()}`,
      `--initial-advertise-peer-urls=${url('$(POD)', 2380)}`,
      `--advertise-client-urls=${url('$(POD)', 2379)}`,
      '--listen-peer-urls=http://0.0.0.0:2380',
      '--listen-client-urls=http://0.0.0.0:2379',
      `--election-timeout=${electionTimeoutMs}`,
      // Members share one disk with all other tests, and no machine loses power here.
      '--unsafe-no-fsync',
    ],
    ports: [{ containerPort: 2379 }, { containerPort: 2380 }],
    resources: { requests: { cpu: '500m' } },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: {
        clusterIP: 'None',
        publishNotReadyAddresses: true,
        selector: labels,
        ports: [{ port: 2379 }],
      },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata,
      spec: {
        replicas: size,
        serviceName: 'etcd',
        podManagementPolicy: 'Parallel',
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [container] } },
        volumeClaimTemplates: [
          {
            metadata: { name: 'data' },
            spec: { ...storage, resources: { requests: { storage: '1Gi' } } },
          },
        ],
      },
    },
  ];
};

interface Pod {
  readonly status: {
    readonly podIP?: string;
    readonly containerStatuses?: readonly { readonly containerID?: string }[];
  };
}

const statusOf = async ({ cluster }: Lab, member: number) =>
  (await cluster.request<Pod>('GET', `/api/v1/namespaces/${DB}/pods/etcd-${member}`)).body.status;

/** Creates the group on the first workers, which need `etcdImage`. Returns the members' addresses. */
export const createEtcd = async (lab: Lab, options: GroupOptions): Promise<readonly string[]> => {
  const workers = lab.workers.slice(0, options.size);
  for (const worker of workers) await worker.run(['mkdir', VOLUME]);
  const volumes = workers.map(({ nodeName }, index) => volumeOn(nodeName, index));
  await apply(lab.cluster, [namespaceObject(DB), ...volumes, ...workload(options)]);
  return Promise.all(
    workers.map((_, index) =>
      waitFor(`etcd-${index} has an address`, async () => (await statusOf(lab, index)).podIP),
    ),
  );
};

/** Sends a signal to a member's process. */
export const signalMember = async (
  lab: Lab,
  member: number,
  signal: NodeJS.Signals,
): Promise<void> => {
  const { run, binaries } = lab.workers[member]!;
  const id = (await statusOf(lab, member)).containerStatuses?.[0]?.containerID?.split('//')[1];
  const { code, stderr } = await run([
    binaries.ctr,
    '-n',
    'k8s.io',
    'tasks',
    'kill',
    '-s',
    signal,
    `${id}`,
  ]);
  if (code !== 0) throw new Error(`etcd-${member} got no ${signal}: ${stderr}`);
};

/** Asks a member's gateway; throws unless it agrees in time. */
export const askMember = async <Body>(
  host: string,
  path: string,
  body: object,
  deadlineMs = 5000,
): Promise<Body> => {
  const reply = await fetch(`http://${host}:2379/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(deadlineMs),
  });
  if (!reply.ok) throw new Error(await reply.text());
  return (await reply.json()) as Body;
};

const sumOf = (metrics: string, series: RegExp): number =>
  metrics
    .split('\n')
    .filter((line) => series.test(line))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);

/** Every request but reads, and `Txn`, by which the lab's clients write. */
const CHANGES = /^grpc_server_started_total\{grpc_method="(?!(Range|Status|MemberList|Txn)")/;

const readMember = async (host: string) => {
  const { header } = await askMember<{ header: { raft_term: string } }>(host, 'kv/range', {
    key: 'AA==',
  });
  const metrics = await (
    await fetch(`http://${host}:2379/metrics`, { signal: AbortSignal.timeout(5000) })
  ).text();
  return {
    term: Number(header.raft_term),
    leads: sumOf(metrics, /^etcd_server_is_leader /) === 1,
    peers: sumOf(metrics, /^etcd_network_active_peers/),
    changes: sumOf(metrics, CHANGES),
  };
};

/** Waits until all members serve and reach one another. `changes` is what each was asked to change since its start. */
export const wholeGroup = (hosts: readonly string[]) =>
  waitFor('all members serve under one leader', async () => {
    const all = await Promise.all(hosts.map(readMember));
    const leader = all.findIndex(({ leads }) => leads);
    const isWhole = all.every(
      ({ term, peers }) => term === all[leader]?.term && peers === hosts.length - 1,
    );
    if (!isWhole) throw new Error(JSON.stringify(all));
    return { leader, term: all[leader]!.term, changes: all.map(({ changes }) => changes) };
  });
