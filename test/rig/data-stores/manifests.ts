// SPDX-License-Identifier: Apache-2.0
// The pods mount the packaged programs from this machine, read-only: images of them would take a gigabyte.
import { chmod, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { TarEntry } from '../../../tools/image/tar.ts';
import { packImage } from '../images/pack-image.ts';
import { cacheFolder } from '../toolchain/cache.ts';
import type { Store } from './stores.ts';

const IMAGE = 'mounted-programs:1';

/** A store without its client. */
export type Server = Omit<Store, 'write'> & {
  readonly image?: string;
  readonly volumePath?: string;
};

/** @param files what the image has besides */
export const storeImage = (files: readonly TarEntry[] = [], name = IMAGE): Promise<string> =>
  packImage({
    name,
    entrypoint: ['/bin/sh'],
    user: '1000:1000',
    workdir: '/data',
    tree: [
      ...['bin', 'lib', 'lib64'].map((path) => ({ path, linkTo: `usr/${path}` })),
      { path: 'etc/passwd', content: 'app:x:1000:1000:app:/data:/bin/sh\n' },
      { path: 'tmp', directory: true, mode: 0o1777 },
      ...files,
    ],
  });

export const podSpec = (store: Server) => {
  const { name, kind, init, command, env = {}, probe, limitMib, graceSeconds } = store;
  const mounted = Object.entries({ usr: '/usr', programs: join(cacheFolder(), 'toolchain') });
  const container = {
    image: store.image ?? IMAGE,
    imagePullPolicy: 'Never',
    resources: { requests: { cpu: '50m' }, limits: { memory: `${limitMib}Mi` } },
    volumeMounts: [
      { name: 'data', mountPath: store.volumePath ?? '/data' },
      ...mounted.map(([name, mountPath]) => ({ name, mountPath, readOnly: true })),
    ],
  };
  return {
    terminationGracePeriodSeconds: graceSeconds,
    initContainers: init ? [{ ...container, name: 'init', command: ['/bin/sh', '-ec', init] }] : [],
    containers: [
      {
        ...container,
        name,
        command,
        env: Object.entries(env).map(([name, value]) => ({ name, value })),
        readinessProbe: { ...probe, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 6 },
      },
    ],
    volumes: [
      ...(kind === 'Deployment' ? [{ name: 'data', emptyDir: {} }] : []),
      ...mounted.map(([name, path]) => ({ name, hostPath: { path } })),
    ],
  };
};

const accessModes = ['ReadWriteOnce'];
const SIZE = { storage: '2Gi' };
/** With fewer, `minHealthy` alone would forbid every restart. Only the first gets the load, as a primary does. */
const MEMBERS = [0, 1, 2];

const volumeObject = async (name: string, folder: string) => {
  const path = join(folder, name);
  await mkdir(path);
  await chmod(path, 0o777);
  const spec = { accessModes, capacity: SIZE, hostPath: { path } };
  return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec };
};

/** Returns the objects of a store, and creates its volumes in `folder`. */
export const storeObjects = async (namespace: string, store: Server, folder: string) => {
  const { name, kind, port } = store;
  const metadata = { name, namespace };
  const labels = { app: name };
  const template = { metadata: { labels }, spec: podSpec(store) };
  const objects = (selector: object, spec: object) => [
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector, ports: [{ port }] } },
    {
      apiVersion: 'apps/v1',
      kind,
      metadata,
      spec: { selector: { matchLabels: labels }, template, ...spec },
    },
  ];
  if (kind === 'Deployment') return objects(labels, {});
  const claim = {
    metadata: { name: 'data' },
    spec: { accessModes, resources: { requests: SIZE } },
  };
  return [
    ...(await Promise.all(MEMBERS.map((member) => volumeObject(`${name}-${member}`, folder)))),
    ...objects(
      { 'statefulset.kubernetes.io/pod-name': `${name}-0` },
      { replicas: MEMBERS.length, serviceName: name, volumeClaimTemplates: [claim] },
    ),
  ];
};
