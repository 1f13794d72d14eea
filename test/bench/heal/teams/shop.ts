// SPDX-License-Identifier: Apache-2.0
// The application of a team: Ingress ─► edge (nginx) ─► orders, and what a case adds to it. Pure.
import { createHash } from 'node:crypto';
import {
  ingress,
  type Manifest,
  manifest,
  merged,
  probe,
  service,
  type Workload,
  workloadObject,
} from '../application.ts';
import { IMAGES } from './images.ts';
import type { Defect } from './program.ts';

/** One layer of a team's values. Later layers win. */
export interface Values {
  readonly workloads?: Readonly<Record<string, Workload>>;
  /** The ConfigMap `settings`, which `orders` and `stock` read as variables. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The directives of nginx's only location. */
  readonly location?: string;
  /** Each replaces an earlier one of its kind and name. */
  readonly objects?: readonly Manifest[];
  /** Pod templates have no checksum of their ConfigMap. */
  readonly lacksChecksum?: boolean;
}

export const of = (name: string, workload: Workload): Values => ({
  workloads: { [name]: workload },
});

const SETTINGS = { configMapRef: { name: 'settings' } };
/** It serves until kube-proxy has taken the pod out. */
const lifecycle = { preStop: { sleep: { seconds: 4 } } };
const OURS = {
  container: {
    image: IMAGES.first,
    envFrom: [SETTINGS],
    readinessProbe: probe('/healthz'),
    lifecycle,
  },
};
export const NO_PROBE = { container: { readinessProbe: undefined } };
export const NEXT = { container: { image: IMAGES.next } };
export const PROXY = 'proxy_pass http://orders:8080; proxy_connect_timeout 3s;';

const BASE: Values = {
  settings: { POOL_SIZE: '4', CURRENCY: 'EUR', LOG_LEVEL: 'info' },
  location: PROXY,
  workloads: {
    edge: {
      container: { image: IMAGES.nginx, lifecycle },
      volumes: { conf: { configMap: { name: 'edge-conf' } } },
    },
    orders: OURS,
  },
};

const CALLS_STOCK = { env: { UPSTREAM: 'http://stock:8080/' } };
export const STOCK: Values = { workloads: { orders: CALLS_STOCK, stock: OURS } };

export const gunicorn = (...args: string[]): Values => ({
  workloads: {
    orders: CALLS_STOCK,
    stock: {
      container: { image: IMAGES.gunicorn, args: ['--bind=:8080', ...args, 'stock'], lifecycle },
    },
  },
});

export const REDIS: Values = {
  workloads: {
    orders: { env: { REDIS: 'redis' } },
    redis: {
      kind: 'StatefulSet',
      container: {
        image: IMAGES.redis,
        ports: [{ containerPort: 6379 }],
        readinessProbe: { tcpSocket: { port: 6379 } },
      },
    },
  },
  objects: [
    manifest('v1', 'Service', 'redis', {
      spec: { selector: { app: 'redis' }, ports: [{ port: 6379 }] },
    }),
  ],
};

/** The database and its Secret are not part of the team's deploy. */
export const POSTGRES = of('orders', {
  env: { PGHOST: 'postgres', PGUSER: 'app', PGDATABASE: 'postgres' },
  container: { envFrom: [SETTINGS, { secretRef: { name: 'db-login' } }] },
});

export const nextBuild = (name: string, defect: Defect): Values =>
  of(name, { env: { NEXT_BUILD: defect } });

export const BOTH_NEXT: Values = { workloads: { orders: NEXT, stock: NEXT } };

/** @returns the data of each ConfigMap, and the other objects */
export const render = (own: readonly Values[], endpoint: string) => {
  const layers = [BASE, ...own];
  const { location, lacksChecksum }: Values = Object.assign({}, ...layers);
  const configMaps: Record<string, Record<string, string>> = {
    settings: Object.assign({}, ...layers.map(({ settings }) => settings)),
    'edge-conf': {
      'nginx.conf': `daemon off; user root; pid /tmp/pid; error_log stderr; events {} http { access_log off; server { listen 8080; location / { ${location} } } }`,
    },
  };
  const names = [...new Set(layers.flatMap(({ workloads = {} }) => Object.keys(workloads)))];
  const workloads = names.map((name) => {
    const workload = layers.reduce<Workload>(
      (sofar, each) => merged(sofar, each.workloads?.[name]),
      {},
    );
    const data = configMaps[name === 'edge' ? 'edge-conf' : 'settings'];
    const checksum = createHash('sha256').update(JSON.stringify(data)).digest('hex');
    const annotations = lacksChecksum || name === 'redis' ? {} : { 'checksum/config': checksum };
    return workloadObject({}, name, endpoint, { ...workload, annotations });
  });
  const all = [
    ingress('edge'),
    ...names.map((name) => service(name)),
    ...layers.flatMap(({ objects = [] }) => objects),
    ...workloads,
  ];
  return {
    configMaps,
    objects: [...new Map(all.map((each) => [`${each.kind}/${each.metadata.name}`, each])).values()],
  };
};
