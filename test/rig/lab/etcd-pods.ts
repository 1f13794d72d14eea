// SPDX-License-Identifier: Apache-2.0
// etcd as a StatefulSet: member N on worker N, held there by its local volume. This process reaches every member past
// all cuts, and without the operator's code: what it reads is the truth that the operator is judged by.
import { randomUUID } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { waitFor } from '../control-plane/wait-for.ts';
import { packImage } from '../images/pack-image.ts';
import { apply, namespaceObject } from '../operator/objects.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import type { Lab, Worker } from './lab.ts';

/** Namespace of the StatefulSet `etcd`. */
export const DB = 'db';
export const ETCD_IMAGE = 'etcd:lab';
const SERVING = { 'homeostat.dev/serving': 'true' };

/** The shape of a group. */
export interface GroupOptions {
  readonly size: number;
  readonly electionTimeoutMs: number;
}

/** Packs an image with nothing but etcd, and returns the path of its archive. */
export const etcdImage = async (): Promise<string> => {
  const { etcd } = await ensureBinaries(['etcd']);
  return packImage({
    name: ETCD_IMAGE,
    tree: [{ path: 'etcd', from: etcd, mode: 0o755 }],
    entrypoint: ['/etcd'],
  });
};

const storage = { accessModes: ['ReadWriteOnce'], storageClassName: '' };

const volumeOn = (nodeName: string, name: string, member: number) => ({
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name },
  spec: {
    ...storage,
    capacity: { storage: '1Gi' },
    local: { path: `/var/lib/${name}` },
    claimRef: { namespace: DB, name: `data-etcd-${member}` },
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

/** Makes an empty volume on a worker, which the next claim of a member gets. */
export const addVolume = async (lab: Lab, worker: number, member: number): Promise<void> => {
  const { run, nodeName } = lab.workers[worker]!;
  const name = `volume-${randomUUID()}`;
  await run(['mkdir', `/var/lib/${name}`]);
  await apply(lab.cluster, [volumeOn(nodeName, name, member)]);
};

const url = (pod: string, port: number) => `http://${pod}.etcd.${DB}.svc.cluster.local:${port}`;
const fromField = (name: string, fieldPath: string) => ({
  name,
  valueFrom: { fieldRef: { fieldPath } },
});

const configMaps = (size: number) => {
  const peers = Array.from(
    { length: size },
    (_, index) => `etcd-${index}=${url(`etcd-${index}`, 2380)}`,
  );
  return Object.entries({ etcd: { ETCD_INITIAL_CLUSTER: peers.join() }, 'etcd-join': {} }).map(
    ([name, data]) => ({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name, namespace: DB },
      data,
    }),
  );
};

const workload = ({ size, electionTimeoutMs }: GroupOptions) => {
  const metadata = { name: 'etcd', namespace: DB };
  const labels = { app: 'etcd' };
  const container = {
    name: 'etcd',
    image: ETCD_IMAGE,
    imagePullPolicy: 'Never',
    command: ['/etcd'],
    envFrom: ['etcd', 'etcd-join'].map((name) => ({ configMapRef: { name } })),
    env: [
      fromField('POD', 'metadata.name'),
      fromField(
        'ETCD_FORCE_NEW_CLUSTER',
        "metadata.annotations['homeostat.dev/force-new-cluster']",
      ),
    ],
    args: [
      '--name=$(POD)',
      '--data-dir=/data/etcd',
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
    lifecycle: { preStop: { sleep: { seconds: 10 } } },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  return [
    ...configMaps(size),
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { ...metadata, name: 'clients' },
      spec: { selector: { ...labels, ...SERVING }, ports: [{ port: 2379 }] },
    },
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
        template: {
          metadata: { labels: { ...labels, ...SERVING } },
          spec: { enableServiceLinks: false, containers: [container] },
        },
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

/** Waits until so many members have an address, and returns them. */
export const hostsOf = ({ cluster }: Lab, size: number): Promise<readonly string[]> =>
  Promise.all(
    Array.from({ length: size }, (_, member) =>
      waitFor(`etcd-${member} has an address`, async () => {
        const path = `/api/v1/namespaces/${DB}/pods/etcd-${member}`;
        return (await cluster.request<{ status: { podIP?: string } }>('GET', path)).body.status
          .podIP;
      }),
    ),
  );

/** Creates the group on the first workers, which need `etcdImage`. Returns the addresses of members and client Service. */
export const createEtcd = async (lab: Lab, options: GroupOptions) => {
  for (let member = 0; member < options.size; member += 1) await addVolume(lab, member, member);
  await apply(lab.cluster, [namespaceObject(DB), ...workload(options)]);
  const { body } = await lab.cluster.request<{ spec: { clusterIP: string } }>(
    'GET',
    `/api/v1/namespaces/${DB}/services/clients`,
  );
  return { hosts: await hostsOf(lab, options.size), service: body.spec.clusterIP };
};

const ctr = async ({ run, binaries }: Worker, ...args: readonly string[]): Promise<string> => {
  const { code, stdout, stderr } = await run([binaries.ctr, '-n', 'k8s.io', ...args]);
  if (code !== 0) throw new Error(stderr);
  return stdout;
};

/** Waits until a container of a namespace runs on a worker. Its process is numbered as the worker does. */
const taskOn = (worker: Worker, namespace: string) =>
  waitFor(`a container of ${namespace} runs on ${worker.nodeName}`, async () => {
    const filter = `labels."io.kubernetes.pod.namespace"==${namespace},labels."io.cri-containerd.kind"==container`;
    const ids = await ctr(worker, 'containers', 'list', '-q', filter);
    return [...(await ctr(worker, 'tasks', 'list')).matchAll(/^(\w+) +(\d+) +RUNNING/gm)]
      .map(([, id, pid]) => ({ id: id!, pid: pid! }))
      .find(({ id }) => ids.includes(id));
  });

/** Finds the container of a namespace on a worker, and returns what sends it a signal. */
export const signallerOf = async (worker: Worker, namespace = DB) => {
  const { id } = await taskOn(worker, namespace);
  return (signal: NodeJS.Signals) => ctr(worker, 'tasks', 'kill', '-s', signal, id);
};

/** An established connection from or to port 2380 that waits to send something again. */
const BACKED_OFF = /:094C (\w+:\w+ )?01 \S+ \S+ (?!0{8})/;

/** After a heal TCP may wait as long as the cut lasted. A fault that began before would be two. */
export const linksResumed = (lab: Lab, size: number): Promise<unknown> =>
  Promise.all(
    lab.workers.slice(0, size).map(async (worker) => {
      const { pid } = await taskOn(worker, DB);
      const folder = `/proc/${worker.namespaces.pid}/root/proc/${pid}/net`;
      const tables = (await readdir(folder)).filter((name) => /^tcp6?$/.test(name));
      for (const table of tables)
        await waitFor(
          'TCP has resumed',
          async () => !BACKED_OFF.test(await readFile(`${folder}/${table}`, 'utf8')),
        );
    }),
  );

/** Asks a member's gateway; throws unless it agrees in time. */
export const askMember = async <Body>(
  host: string,
  path: string,
  body: object,
  deadlineMs = 5000,
  headers: Record<string, string> = {},
): Promise<Body> => {
  const reply = await fetch(`http://${host}:2379/v3/${path}`, {
    method: 'POST',
    headers,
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
    // Series, not their sum: a member that has just joined can count one peer twice.
    peers: metrics.match(/^etcd_network_active_peers\S* [1-9]/gm)?.length ?? 0,
    changes: sumOf(metrics, CHANGES),
    leadersSeen: sumOf(metrics, /^etcd_server_leader_changes_seen_total /),
  };
};

/**
 * Waits until all members serve and reach one another. Of each member, since its start: `changes` is what it was asked
 * to change, `leadersSeen` how often it has found a leader.
 */
export const wholeGroup = (hosts: readonly string[]) =>
  waitFor('all members serve under one leader', async () => {
    const all = await Promise.all(hosts.map(readMember));
    const leader = all.findIndex(({ leads }) => leads);
    // The reads have proven the leader's links, of which it may go on calling one inactive.
    const isWhole = all.every(
      ({ term, leads, peers }) =>
        term === all[leader]?.term && (leads || peers === hosts.length - 1),
    );
    if (!isWhole) throw new Error(JSON.stringify(all));
    return {
      leader,
      term: all[leader]!.term,
      changes: all.map(({ changes }) => changes),
      leadersSeen: all.map(({ leadersSeen }) => leadersSeen),
    };
  });
