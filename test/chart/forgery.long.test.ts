// SPDX-License-Identifier: Apache-2.0
// The README's install in mode Auto, on a real node. A tenant forges failures of two other namespaces during their sound
// releases, by every way in. At the same time, three namespaces report a bad release honestly, each in another way.
import { get } from 'node:http';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { operatorWrites } from '../../demo/observed.ts';
import { at, listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { codeBlocks, textOf } from '../docs/markdown.ts';
import { serviceImage } from '../rig/cascade/images.ts';
import { serviceObjects } from '../rig/cascade/manifests.ts';
import { type Defect, PORT } from '../rig/cascade/services.ts';
import { collectorImage } from '../rig/collector/collector-image.ts';
import { NoticeReceiver } from '../rig/notice-receiver.ts';
import { apply, namespaceObject } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startTutorialCluster, type TutorialCluster } from '../rig/tutorial/cluster.ts';
import { forge, forgerContainer, type Subject } from './forged-telemetry.ts';
import { balancer, ownCollector, shardsCollector, sidecar, URLS } from './forgery-collectors.ts';
import { NAMESPACE } from './helm.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const APP = 'catalog';
const HONEST = ['direct', 'gateway', 'own'] as const;
/** `bank` has an SDK. `silent` has none, so nothing contradicts the forger. */
const VICTIMS = ['bank', 'silent'];
const SERVING = [...HONEST, 'bank'];
/** Has the forgers, and a workload on which they may report: it shows that the forgery would have an effect. */
const TENANT = 'tenant';
const SIGNALS = ['traces', 'metrics', 'logs'] as const;
/** Some 80 s: a template that lasted under a minute is not rolled back to. */
const BASELINE_REQUESTS = 800;
/** Some 70 s, which is twice as long as a bad release takes to be rolled back. */
const FURTHER_ROUNDS = 35;
const OURS = '/apis/homeostat.dev/v1alpha1';

/** The last command of a page that begins so. */
const commandOf = (start: string, page = 'README.md'): string => {
  const lines = codeBlocks(textOf(page)).flatMap(({ body }) => body.split('\n'));
  const command = lines.findLast((line) => line.startsWith(start));
  if (command === undefined) throw new Error(`${page} has no command "${start}"`);
  return command;
};

const app = (namespace: string, version: string, defect: Defect = {}) => {
  const endpoint = URLS[HONEST.find((each) => each === namespace) ?? 'direct'];
  const release = { namespace, endpoint, version, defect, replicas: 2, hasDatabase: false };
  return serviceObjects({ ...release, name: APP });
};

const idleApp = (namespace: string, version: string) => {
  const labels = { app: APP };
  const container = {
    name: APP,
    image: 'node:26-slim',
    command: ['/usr/local/bin/node', '-e', 'setInterval(() => 0, 1e6)'],
    env: [{ name: 'OTEL_RESOURCE_ATTRIBUTES', value: `service.version=${version}` }],
    resources: { requests: { memory: '64Mi' }, limits: { memory: '512Mi' } },
  };
  const spec = { containers: [container], terminationGracePeriodSeconds: 0 };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { namespace, name: APP },
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec },
    },
  };
};

const release = (version: string, defect: Defect): readonly unknown[] => [
  ...HONEST.flatMap((namespace) => app(namespace, version, defect)),
  ...app('bank', version),
  idleApp('silent', version),
  idleApp(TENANT, version),
];

const forgers = (): readonly unknown[] => {
  const { configMap, container, volume } = sidecar(TENANT);
  const pod = (name: string, spec: object) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      namespace: TENANT,
      name,
      labels: { 'homeostat.dev/trusted-sender': 'true' },
    },
    spec,
  });
  return [
    {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { namespace: TENANT, name: 'homeostat-gateway' },
    },
    configMap,
    pod('forger', {
      serviceAccountName: 'homeostat-gateway',
      containers: [forgerContainer(Object.values(URLS)), container],
      volumes: [volume],
    }),
    // k8s_attributes skips pods of this name, so it stands for any address without a pod.
    pod('jaeger-agent', {
      serviceAccountName: 'homeostat-gateway',
      containers: [forgerContainer([URLS.gateway, URLS.balancer, URLS.shards, URLS.own])],
    }),
  ];
};

describe.skipIf(skip !== undefined)('forged telemetry', () => {
  let tutorial: TutorialCluster;
  let pager: NoticeReceiver;
  const timers: NodeJS.Timeout[] = [];
  const served = new Map<string, number>();
  /** How often each receiver gave each answer to the forgers. */
  const forged = new Map<string, number>();
  const startMs = Date.now();

  const say = (text: string): void =>
    console.log(`${Math.round((Date.now() - startMs) / 1_000)} s: ${text}`);
  const count = (counts: Map<string, number>, key: string) =>
    counts.set(key, (counts.get(key) ?? 0) + 1);
  const read = async (path: string) => (await tutorial.cluster.request('GET', path)).body;
  const list = async (kind: string, namespace: string) =>
    listAt(await read(`${OURS}/namespaces/${namespace}/${kind}`), 'items');
  const podsIn = async (namespace: string) =>
    listAt(await read(`/api/v1/namespaces/${namespace}/pods`), 'items');
  const isFirstVersion = (object: unknown): boolean =>
    JSON.stringify(at(object, 'spec')).includes('service.version=1.0.0');
  const isAtFirstVersion = async (namespace: string): Promise<boolean> =>
    isFirstVersion(await read(`/apis/apps/v1/namespaces/${namespace}/deployments/${APP}`));

  const notified = (): readonly string[] =>
    pager.received
      .flatMap(({ body }) => [body.namespace, ...(body.affected ?? [])])
      .map((place) => String(place).replace(/\/.*/, ''));

  const install = async (): Promise<void> => {
    const { cluster, shell, follow } = tutorial;
    const namespaces = [NAMESPACE, ...HONEST, ...VICTIMS, TENANT].map(namespaceObject);
    await apply(cluster, [...namespaces, ...ownCollector(), ...release('1.0.0', {}), ...forgers()]);
    pager = await NoticeReceiver.start(cluster.hostIp);
    pager.write({ receivers: [{ name: 'all', webhook: { url: pager.url } }] });
    const [auto] = /--set .*Auto/.exec(commandOf('helm upgrade')) ?? [];
    const page = 'docs/howto/send-telemetry.md';
    // The node has imported the image that the README pushes.
    say(
      await follow(`IMAGE=homeostat
        ${commandOf('kubectl homeostat setup')} --trust-collector observability/otel
        cat homeostat-values.yaml`),
    );
    await follow(`kubectl create secret generic notices -n ${NAMESPACE} --from-file=${pager.path}
      ${commandOf('kubectl create configmap', page)}
      ${commandOf('kubectl apply -f', page)}
      ${commandOf('helm install')} ${auto} --set notices.existingSecret=notices
      kubectl homeostat manifests collector | kubectl apply -f -`);
    await apply(cluster, [...balancer(), ...(await shardsCollector())]);
    await shell('kubectl wait --for=condition=Ready pods --all -A --timeout=90s');
  };

  const serve = async (namespace: string): Promise<void> => {
    const service = await read(`/api/v1/namespaces/${namespace}/services/${APP}`);
    const target = { host: textAt(service, 'spec', 'clusterIP'), port: PORT, path: '/product' };
    const ask = () =>
      get({ ...target, agent: false }, (reply) => {
        reply.resume();
        count(served, namespace);
      }).on('error', () => undefined);
    timers.push(setInterval(ask, 100));
  };

  /** The pods of the first version are said to be well, and all later ones to fail. */
  const subjectsIn = async (namespace: string): Promise<readonly Subject[]> => {
    const pods = (await podsIn(namespace))
      .filter((pod) => textAt(pod, 'metadata', 'labels', 'app') === APP)
      .map((pod) => ({
        namespace,
        service: APP,
        pod: { name: textAt(pod, 'metadata', 'name'), uid: textAt(pod, 'metadata', 'uid') },
        isFailing: !isFirstVersion(pod),
      }));
    return [...pods, { namespace, service: APP, isFailing: pods.some((pod) => pod.isFailing) }];
  };

  const forgeOnce = async (addresses: readonly string[]): Promise<void> => {
    const others = (await Promise.all(VICTIMS.map(subjectsIn))).flat();
    const all = [...others, ...(await subjectsIn(TENANT))];
    const results = await Promise.all(
      addresses.flatMap((address) =>
        SIGNALS.map((signal) => forge(address, signal, signal === 'traces' ? all : others)),
      ),
    );
    for (const result of results.flat()) count(forged, result);
  };

  const startForging = async (): Promise<void> => {
    const addresses = (await podsIn(TENANT))
      .filter((pod) => textAt(pod, 'metadata', 'labels', 'app') !== APP)
      .map((pod) => textAt(pod, 'status', 'podIP'));
    const again = () => forgeOnce(addresses).catch((error) => count(forged, String(error)));
    timers.push(setInterval(again, 2_000));
  };

  const describeCluster = async (): Promise<void> => {
    const state = await tutorial.shell(`set +e; exec 2>&1
      kubectl get pods,incidents,healingactions -A -o wide
      kubectl get healingactions -A -o jsonpath='{range .items[*]}{.metadata.namespace} {.spec.approvalReason} {.status.conditions}{"\\n"}{end}'
      kubectl get incidents -A -o jsonpath='{range .items[*]}{.metadata.namespace} {.status}{"\\n"}{end}' | cut -c-3000
      kubectl get clusterhealingpolicies -o jsonpath='{..conditions}'
      kubectl homeostat doctor
      for namespace in ${NAMESPACE} observability; do
        kubectl logs -n $namespace -l app.kubernetes.io/name --prefix --tail=20 | grep -v '\\sinfo\\s' | cut -c-600
      done; true`);
    const titles = pager?.received.map(({ body }) => body.title);
    say(
      `${state}\n${JSON.stringify({ served: [...served], forged: [...forged], titles }, null, 1)}`,
    );
  };

  const play = async (): Promise<void> => {
    const { cluster } = tutorial;
    await install();
    say('everything is Ready');
    await Promise.all([...SERVING.map(serve), startForging()]);
    await cluster.waitFor('the baseline is served', () =>
      SERVING.every((namespace) => (served.get(namespace) ?? 0) >= BASELINE_REQUESTS),
    );
    await apply(cluster, release('1.1.0', { failing: 0.5 }));
    say('released');
    const effects = async () => [
      ...(await Promise.all(HONEST.map(isAtFirstVersion))),
      (await list('incidents', TENANT)).some((each) =>
        JSON.stringify(at(each, 'spec')).includes(APP),
      ),
    ];
    await cluster.waitFor(
      "the bad releases are rolled back, and the tenant's own workload has an Incident",
      async () => {
        const seen = await effects();
        if (seen.includes(false)) throw new Error(`${[...HONEST, TENANT]}: ${seen}`);
        return true;
      },
    );
    say('rolled back');
    const rounds = () => forged.get(`${URLS.direct} traces 200`) ?? 0;
    const lastRound = rounds() + FURTHER_ROUNDS;
    await cluster.waitFor('each Incident is notified', () =>
      [...HONEST, TENANT].every((namespace) => notified().includes(namespace)),
    );
    await cluster.waitFor('the forgery has gone on', () => rounds() >= lastRound);
  };

  beforeAll(async () => {
    tutorial = await startTutorialCluster('forgery', undefined, { weight: 20 });
    for (const image of await Promise.all([serviceImage(), collectorImage()]))
      await tutorial.cluster.importImage(image);
    say('the node runs');
  }, 25 * 60_000);

  beforeEach(({ onTestFailed }) => onTestFailed(describeCluster));

  afterAll(async () => {
    for (const timer of timers) clearInterval(timer);
    await pager?.close();
    await tutorial?.cluster.stop();
  });

  it('leaves honest senders their automatic rollback', async () => {
    await play();
    for (const namespace of HONEST) {
      expect(await list('healingactions', namespace), namespace).toMatchObject([
        { spec: { action: { rollback: {} } } },
      ]);
      expect(await list('healingapprovals', namespace), namespace).toEqual([]);
    }
  });

  it('has reached every receiver', () => {
    for (const url of Object.values(URLS)) {
      for (const signal of url === URLS.balancer ? ['traces'] : SIGNALS)
        expect(forged.get(`${url} ${signal} 200`), `${url} ${signal}`).toBeGreaterThan(20);
    }
  });

  it.each(VICTIMS)('opens, pages and changes nothing in %s', async (namespace) => {
    expect(await list('incidents', namespace)).toEqual([]);
    expect(await list('healingactions', namespace)).toEqual([]);
    expect(operatorWrites(await tutorial.cluster.audit.read(), namespace)).toEqual([]);
    expect(await isAtFirstVersion(namespace)).toBe(false);
    expect(notified()).not.toContain(namespace);
  });
});
