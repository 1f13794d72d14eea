// SPDX-License-Identifier: Apache-2.0
/** A namespace in which a deploy of `web` has gone wrong, and a reader that serves it and records what is asked for. */

import { buildCaseFile } from '../../../../../src/control/investigator/case-file/build.ts';
import type {
  CaseFile,
  CaseReader,
  CaseRequest,
} from '../../../../../src/control/investigator/case-file/case-file.ts';
import { gatherCase } from '../../../../../src/control/investigator/case-file/gather.ts';
import { ApiError } from '../../../../../src/kubernetes/client/api-error.ts';
import type { KubeObject, ResourceType } from '../../../../../src/kubernetes/client/resource.ts';

export const NOW_MS = Date.parse('2026-03-02T03:10:00Z');
/** How many seconds ago the fault began. */
export const ONSET = 180;
export const MARK = { 'homeostat.dev/no-log-quotes': 'true' };

export const ago = (seconds: number): string => new Date(NOW_MS - 1_000 * seconds).toISOString();

export const object = (
  kind: string,
  name: string,
  fields: object = {},
  metadata: object = {},
): KubeObject => ({
  kind,
  ...fields,
  metadata: {
    name,
    namespace: 'shop',
    uid: `${kind}-${name}`,
    resourceVersion: '1',
    generation: 1,
    creationTimestamp: ago(86_400),
    ...metadata,
  },
});

const ownedBy = (kind: string, name: string) => ({
  ownerReferences: [
    { apiVersion: 'apps/v1', kind, name, uid: `${kind}-${name}`, controller: true },
  ],
});

const template = (app: string, env: Readonly<Record<string, string>> = {}) => ({
  metadata: { labels: { app } },
  spec: {
    containers: [
      {
        name: 'app',
        image: `${app}:1`,
        env: Object.entries(env).map(([name, value]) => ({ name, value })),
        envFrom: [{ configMapRef: { name: app } }],
        resources: { limits: { memory: '256Mi' } },
      },
    ],
  },
});

export const pod = (
  name: string,
  app: string,
  owner: readonly [string, string],
  container: object = {},
  metadata: object = {},
) =>
  object(
    'Pod',
    name,
    {
      spec: { ...template(app).spec, nodeName: 'n1' },
      status: {
        phase: 'Running',
        conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: ago(600) }],
        containerStatuses: [
          {
            name: 'app',
            restartCount: 0,
            state: { running: { startedAt: ago(600) } },
            ...container,
          },
        ],
      },
    },
    { labels: { app }, ...ownedBy(...owner), ...metadata },
  );

export const event = (about: string, reason: string, message: string): KubeObject => {
  const [kind, name] = about.split('/');
  const times = { firstTimestamp: ago(170), lastTimestamp: ago(5), count: 9 };
  return object('Event', `${name}.${reason}`, {
    involvedObject: { kind, name },
    type: 'Warning',
    reason,
    message,
    ...times,
  });
};

/** @param lines each with its age in seconds */
export const log = (lines: readonly (readonly [number, string])[]): string =>
  lines
    .toSorted(([a], [b]) => b - a)
    .flatMap(([seconds, text]) => text.split('\n').map((line) => `${ago(seconds)} ${line}\n`))
    .join('');

/** A line every five seconds. */
export const repeated = (from: number, to: number, text: string): (readonly [number, string])[] =>
  Array.from({ length: (from - to) / 5 }, (_, index) => [from - 5 * index, text]);

export interface World {
  readonly objects: readonly KubeObject[];
  /** By `POD/current` or `POD/previous`. */
  readonly logs: Readonly<Record<string, string>>;
  readonly namespaceLabels?: object;
  /** Kinds that may not be read, and `Log`. */
  readonly forbidden?: readonly string[];
}

const written = (manager: string, fieldsV1: object) => ({
  managedFields: [{ manager, operation: 'Update', time: ago(ONSET + 10), fieldsV1 }],
});

/** @param setting the new value of a variable and of a key of a ConfigMap */
export const shop = (setting = 'eco-mode'): World => {
  const before = template('web', { MODE: 'fast-mode', DB_HOST: 'db', DB_PASSWORD: 'zorb-old' });
  const now = template('web', { MODE: setting, DB_HOST: 'db', DB_PASSWORD: 'zorb-new' });
  const revision = (number: number) => ({
    annotations: { 'deployment.kubernetes.io/revision': `${number}` },
  });
  const replicaSet = (number: number, of: object, age: number) =>
    object(
      'ReplicaSet',
      `web-${number}`,
      { spec: { template: of } },
      { ...revision(number), ...ownedBy('Deployment', 'web'), creationTimestamp: ago(age) },
    );
  const service = (name: string, app: string) =>
    object('Service', name, {
      spec: { selector: { app }, ports: [{ port: 80, targetPort: 8080 }] },
    });
  const status = { readyReplicas: 1, updatedReplicas: 1, replicas: 1 };
  const killed = { reason: 'OOMKilled', exitCode: 137, startedAt: ago(900), finishedAt: ago(610) };
  const backend = { service: { name: 'front', port: { number: 80 } } };
  return {
    objects: [
      object('Deployment', 'web', { spec: { replicas: 1, template: now }, status }, revision(2)),
      replicaSet(1, before, 86_400),
      replicaSet(2, now, 600),
      pod('web-a', 'web', ['ReplicaSet', 'web-2'], {}, { creationTimestamp: ago(600) }),
      object('StatefulSet', 'db', { spec: { replicas: 1, template: template('db') }, status }),
      pod(
        'db-0',
        'db',
        ['StatefulSet', 'db'],
        { restartCount: 1, lastState: { terminated: killed } },
        { labels: { app: 'db', role: 'leader' } },
      ),
      object(
        'ConfigMap',
        'web',
        {
          data: {
            PLAN: setting,
            API_TOKEN: 'zorb-token',
            'app.ini': '# notes\nworkers = 3\npassword = zorb-ini\n',
          },
        },
        written('kubectl-edit', { 'f:data': { 'f:PLAN': {} } }),
      ),
      service('db', 'db'),
      service('front', 'gone'),
      object(
        'EndpointSlice',
        'db-1',
        { endpoints: [{ targetRef: { name: 'db-0' }, conditions: { ready: true } }] },
        { labels: { 'kubernetes.io/service-name': 'db' } },
      ),
      object('Ingress', 'shop', {
        spec: { rules: [{ host: 'shop.example', http: { paths: [{ path: '/', backend }] } }] },
      }),
      object('Job', 'seed', {
        spec: { template: template('seed') },
        status: {
          failed: 1,
          conditions: [
            {
              type: 'Failed',
              status: 'True',
              reason: 'BackoffLimitExceeded',
              lastTransitionTime: ago(200),
            },
          ],
        },
      }),
      object('PersistentVolumeClaim', 'data', { status: { phase: 'Pending' } }),
      event('Pod/db-0', 'Unhealthy', 'Readiness probe failed: replication is paused'),
      object('Incident', 'web-1', {
        spec: {
          policyRef: { name: 'all', uid: 'policy', generation: 1 },
          detector: 'ErrorRate',
          trigger: 'errors',
          since: ago(ONSET),
          subject: {
            workload: {
              apiVersion: 'apps/v1',
              kind: 'Deployment',
              name: 'web',
              uid: 'Deployment-web',
            },
          },
        },
        status: {
          state: 'Open',
          openedAt: ago(ONSET - 20),
          cause: { type: 'Unknown', summary: 'web logs «stored quote: write failed»' },
          plot: {
            start: ago(300),
            stepSeconds: 60,
            lines: [{ quantity: 'errors', values: ',0,0.5,1,1' }],
          },
          changes: [
            {
              type: 'ConfigMap',
              kind: 'ConfigMap',
              name: 'web',
              operation: 'Updated',
              fields: ['data.PLAN'],
              time: ago(ONSET + 10),
              workload: 'web',
            },
          ],
        },
      }),
    ],
    logs: {
      'web-a/current': log([
        ...repeated(
          600,
          ONSET,
          '10.0.0.7 - - [02/Mar/2026:03:00:00 +0000] "GET /orders HTTP/1.1" 200 12',
        ),
        ...repeated(
          ONSET,
          0,
          '10.0.0.7 - - [02/Mar/2026:03:08:00 +0000] "GET /orders HTTP/1.1" 404 12',
        ),
        ...repeated(600, ONSET, 'INFO cache refresh completed'),
        [ONSET, '{"level":"info","msg":"switching to maintenance mode"}'],
        [
          100,
          'ERROR request failed\nTraceback (most recent call last):\n  File "app.py", line 3, in main\n    run()\nValueError: schema is not supported',
        ],
        [
          2,
          '{"level":"info","msg":"quota is used up","method":"POST","path":"/orders","status":429}',
        ],
        [90, 'ERROR invalid configuration:\n  workers must be positive'],
        [80, 'ERROR could not notify patient mara lindqvist, password=zorb-log'],
      ]),
      'db-0/current': log([[590, 'INFO ready to accept connections']]),
      'db-0/previous': log([[620, 'INFO loading snapshot into memory']]),
    },
  };
};

export const readerOf = ({ objects, logs, namespaceLabels, forbidden = [] }: World) => {
  const asked: {
    readonly type?: ResourceType;
    readonly namespace: string;
    readonly pod?: string;
  }[] = [];
  const allow = (kind: string): void => {
    if (forbidden.includes(kind))
      throw new ApiError({ code: 403, reason: 'Forbidden', message: 'alice may not', sent: 'yes' });
  };
  const reader: CaseReader = {
    // It ignores the namespace, as a faulty cache might.
    list: async (type, namespace) => {
      asked.push({ type, namespace });
      allow(type.kind);
      return objects.filter(({ kind }) => kind === type.kind).map(({ kind: _, ...rest }) => rest);
    },
    namespace: async (name) => {
      asked.push({ namespace: name });
      allow('Namespace');
      return object('Namespace', name, {}, { labels: namespaceLabels });
    },
    log: async ({ namespace, pod: name, previous, sinceMs }) => {
      asked.push({ namespace, pod: name });
      allow('Log');
      const lines = (logs[`${name}/${previous ? 'previous' : 'current'}`] ?? '').split('\n');
      const since = new Date(sinceMs ?? 0).toISOString();
      return (
        sinceMs ? lines.filter((line) => line >= since).slice(0, 300) : lines.slice(-300)
      ).join('\n');
    },
  };
  return { reader, asked };
};

export const caseOf = async (world: World, request: CaseRequest = { incident: 'web-1' }) => {
  const { reader, asked } = readerOf(world);
  const facts = await gatherCase(reader, { namespace: 'shop', ...request }, NOW_MS);
  if (facts === undefined) throw new Error('there is no such subject');
  return { file: buildCaseFile(facts), asked };
};

/** The texts of the items of a kind, about one object or all. */
export const textsOf = ({ items }: CaseFile, kind: string, about?: string): string =>
  items
    .filter((item) => item.kind === kind && (about ?? item.object) === item.object)
    .map(({ text }) => text)
    .join('\n');
