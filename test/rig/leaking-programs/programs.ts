// SPDX-License-Identifier: Apache-2.0
// Ten programs that leak, each in its own way, and three that only look so. Each is a Deployment of one
// replica behind a Service, under a PodDisruptionBudget that never lets this one go.
import { IMAGES } from './images.ts';

const MIB = 2 ** 20;
/** Requests a second that each program gets. */
export const REQUESTS_PER_SECOND = 8;

/** One program. */
export interface Program {
  /** Name of the Deployment, its Service, its budget and its label `app`. */
  readonly name: string;
  readonly image: string;
  readonly args?: readonly string[];
  readonly limitMib: number;
  /** What its container holds when it has just started. */
  readonly baseMib: number;
  /** By how much its memory grows for each byte that it keeps, garbage included. */
  readonly growth: number;
}

const node = (name: string, growth: number): Program => ({
  name,
  growth,
  image: IMAGES.node,
  args: [`/app/${name}.ts`],
  limitMib: 256,
  baseMib: 40,
});

const go = (name: string, growth: number, limitMib = 128): Program => ({
  name,
  growth,
  image: IMAGES.go,
  args: [name],
  limitMib,
  baseMib: 10,
});

const small = (name: string, image: string): Program => ({
  name,
  image,
  growth: 1,
  limitMib: 128,
  baseMib: 5,
});

/** Those that leak. */
export const LEAKING: readonly Program[] = [
  small('unfreed', IMAGES.c),
  node('sessions', 1.5),
  go('goroutines', 1),
  node('listeners', 1),
  small('cycles', IMAGES.perl),
  node('timers', 1),
  node('slices', 1),
  node('waiters', 1),
  go('garbage', 1.5, 256),
  go('reports', 1),
];

/** Those that do not. */
export const HEALTHY: readonly Program[] = [go('flat', 1), node('cache', 1), go('names', 1)];

/** How fast the programs live. */
export interface Pace {
  /** Time from the first request to the limit, for those that leak from the beginning. */
  readonly lifeSeconds: number;
  /** The policy's `resolution`: what comes in steps or begins late does so in multiples of it. */
  readonly resolutionSeconds: number;
  /** Part of a life after which the cache is full. What it forgets piles up as garbage for up to as long again. */
  readonly cacheShare: number;
}

const settings = (program: Program, { lifeSeconds, resolutionSeconds, cacheShare }: Pace) => {
  const { limitMib, baseMib, growth } = program;
  const leakBytes = ((limitMib - baseMib) * MIB) / growth;
  const requests = (resolutions: number): number =>
    Math.round(resolutions * resolutionSeconds * REQUESTS_PER_SECOND);
  const KEEP_BYTES = Math.round(leakBytes / (lifeSeconds * REQUESTS_PER_SECOND));
  const ofLife = (share: number): number => Math.round(share * lifeSeconds * REQUESTS_PER_SECOND);
  return {
    KEEP_BYTES,
    CONNECTIONS: requests(10),
    REPORT_EVERY: requests(3),
    PAGES: ofLife(cacheShare),
    NAMES: ofLife(0.25),
  };
};

/** The objects of a program, in its namespace. */
export const programObjects = (namespace: string, program: Program, pace: Pace) => {
  const { name, image, args = [], limitMib } = program;
  const metadata = { name, namespace };
  const matchLabels = { app: name };
  const container = {
    name: 'app',
    image,
    args,
    imagePullPolicy: 'IfNotPresent',
    ports: [{ name: 'http', containerPort: 8080 }],
    resources: { requests: { memory: '16Mi' }, limits: { memory: `${limitMib}Mi` } },
    // A life lasts minutes here and not days: looking every ten seconds would take much of it. But a slow
    // machine is no reason to send the only replica no customers.
    readinessProbe: {
      httpGet: { path: '/ready', port: 'http' },
      periodSeconds: 1,
      timeoutSeconds: 5,
      failureThreshold: 6,
    },
    env: Object.entries(settings(program, pace)).map(([key, value]) => ({
      name: key,
      value: String(value),
    })),
  };
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: {
        replicas: 1,
        selector: { matchLabels },
        template: { metadata: { labels: matchLabels }, spec: { containers: [container] } },
      },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: matchLabels, ports: [{ port: 80, targetPort: 'http' }] },
    },
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata,
      spec: { minAvailable: 1, selector: { matchLabels } },
    },
  ];
};
