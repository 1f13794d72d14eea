// SPDX-License-Identifier: Apache-2.0
// etcd behind a Service, for gRPC clients. Like etcd's own client with one endpoint, each has one connection.
import { Client, credentials } from '@grpc/grpc-js';
// biome-ignore lint/correctness/noUnresolvedImports: it is a CommonJS module
import protobuf from 'protobufjs';
import { linkedLibraries } from '../../../../../tools/image/node-runtime.ts';
import { packImage } from '../../../images/pack-image.ts';
import { debianProgram } from '../../../toolchain/debian.ts';
import { ensureBinaries } from '../../../toolchain/ensure-binaries.ts';
import { askMember, ETCD_IMAGE, etcdImage, wholeGroup } from '../../etcd-pods.ts';
import { CLIENT_TIMEOUT_MS, waitSlowly } from '../group.ts';
import { type DatabaseLab, importImage } from '../lab.ts';
import { MEMBERS, Pods, SERVING } from '../pods.ts';
import type { Store, Writer } from './store.ts';

const [CLIENTS, PEERS] = [2379, 2380];

const { root } = protobuf.parse(`syntax = "proto3";
  message Request { bytes key = 1; }
  message Header { uint64 member = 2; }
  message Response { Header header = 1; }`);
const [REQUEST, RESPONSE] = [root.lookupType('Request'), root.lookupType('Response')];

/** `add` resolves with the member that has answered. */
export const etcdWriter = (address: string) => {
  const client = new Client(address, credentials.createInsecure(), {
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_http_proxy': 0,
  });
  const add = (id: number) =>
    new Promise<string>((resolve, reject) => {
      client.makeUnaryRequest(
        '/etcdserverpb.KV/Put',
        (key: Buffer) => Buffer.from(REQUEST.encode({ key }).finish()),
        (bytes) => JSON.stringify(RESPONSE.decode(bytes)),
        Buffer.from(`w${id}`),
        { deadline: Date.now() + CLIENT_TIMEOUT_MS },
        (error, member) => (error ? reject(error) : resolve(member!)),
      );
    });
  return { add, close: () => client.close() };
};

/** Connects through the Service until each member has one client. */
const spreadWriters = async (address: string): Promise<readonly Writer[]> => {
  const writers = new Map<string, Writer>();
  await waitSlowly('each member has a client', async () => {
    for (const writer of [...MEMBERS, ...MEMBERS].map(() => etcdWriter(address))) {
      const member = await writer.add(0).catch(() => undefined);
      if (member === undefined || writers.has(member)) writer.close();
      else writers.set(member, writer);
    }
    return writers.size === MEMBERS.length;
  });
  return [...writers.values()];
};

/** The etcd container's image and probes. */
type Probed = { readonly image: string } & Record<string, unknown>;

/** With default timers. It has no start script, which would forbid an eviction. */
const createStore = async (lab: DatabaseLab, namespace: string, probed: Probed): Promise<Store> => {
  const pods = new Pods(lab, namespace, 'etcd');
  const url = (pod: string, port: number) =>
    `http://${pod}.etcd.${namespace}.svc.cluster.local:${port}`;
  const peers = MEMBERS.map((each) => pods.podName(each)).map((pod) => `${pod}=${url(pod, PEERS)}`);
  const flags = [
    '--name=$(POD) --data-dir=/data/etcd --unsafe-no-fsync',
    `--initial-cluster=${peers.join()} --initial-advertise-peer-urls=${url('$(POD)', PEERS)}`,
    `--advertise-client-urls=${url('$(POD)', CLIENTS)}`,
    `--listen-peer-urls=http://0.0.0.0:${PEERS} --listen-client-urls=http://0.0.0.0:${CLIENTS}`,
  ];
  const labels = { app: 'etcd' };
  const ports = [{ port: CLIENTS }];
  await pods.create({
    labels,
    serviceName: 'etcd',
    files: {},
    services: {
      etcd: { ports, selector: labels, clusterIP: 'None', publishNotReadyAddresses: true },
      clients: { ports, selector: { ...labels, ...SERVING } },
    },
    podSpec: {
      automountServiceAccountToken: false,
      containers: [
        {
          name: 'etcd',
          ...probed,
          imagePullPolicy: 'Never',
          command: ['/etcd'],
          args: flags.flatMap((line) => line.split(' ')),
          env: [{ name: 'POD', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
          resources: { requests: { cpu: '8m' } },
          volumeMounts: [{ name: 'data', mountPath: '/data' }],
          ports: [{ containerPort: CLIENTS }, { containerPort: PEERS }],
        },
      ],
    },
  });
  return {
    pods,
    whole: async () =>
      (await wholeGroup(await Promise.all(MEMBERS.map((each) => pods.host(each))))).leader,
    connect: () => spreadWriters(`${pods.services['clients']}:${CLIENTS}`),
    cutOff: (member) => pods.shutOut(member, PEERS),
    held: () =>
      waitSlowly('etcd confirms a read', async () => {
        const range = { key: btoa('w'), range_end: btoa('x'), keys_only: true };
        const { kvs } = await askMember<{ kvs: { key: string }[] }>(
          await pods.host(0),
          'kv/range',
          range,
        );
        return kvs.map(({ key }) => Number(atob(key).slice(1)));
      }),
  };
};

/** It has no liveness probe, which would end connections too. */
export const servedEtcd = async (lab: DatabaseLab, namespace: string): Promise<Store> => {
  await importImage(lab, await etcdImage());
  const httpGet = { path: '/health', port: CLIENTS };
  return createStore(lab, namespace, {
    image: ETCD_IMAGE,
    readinessProbe: { httpGet, periodSeconds: 5, timeoutSeconds: 3 },
  });
};

let withEtcdctl: Promise<string> | undefined;

const packWithEtcdctl = async (name: string): Promise<string> => {
  const { etcd } = await ensureBinaries(['etcd']);
  const etcdctl = await debianProgram('etcd-client', 'etcdctl');
  const programs = Object.entries({ etcd, etcdctl }).map(([path, from]) => ({
    path,
    from,
    mode: 0o755,
  }));
  const tree = [...programs, ...(await linkedLibraries(etcdctl))];
  return packImage({ name, tree, entrypoint: ['/etcd'] });
};

/** With the three default probes of groundhog2k's chart, which fail while the member has no leader. */
export const probedEtcd = async (lab: DatabaseLab, namespace: string): Promise<Store> => {
  const image = 'etcd-with-etcdctl:lab';
  withEtcdctl ??= packWithEtcdctl(image);
  await importImage(lab, await withEtcdctl);
  const probe = {
    exec: { command: ['/etcdctl', 'endpoint', 'health'] },
    initialDelaySeconds: 10,
    periodSeconds: 10,
    timeoutSeconds: 5,
    failureThreshold: 3,
  };
  return createStore(lab, namespace, {
    image,
    startupProbe: { ...probe, failureThreshold: 30 },
    livenessProbe: probe,
    readinessProbe: probe,
  });
};
