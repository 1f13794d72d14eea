// SPDX-License-Identifier: Apache-2.0
// What the long tests of examples/argocd, examples/flux and examples/gate share: a cluster with workloads whose
// requests the test reports, and a repository with two versions of the chart.
import { randomBytes } from 'node:crypto';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import type { ReleaseVerdict } from '../../src/api/release-verdict.ts';
import { packImageArchive } from '../../tools/image/build-image.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { kubectlOrThrow } from '../rig/gitops/controller.ts';
import type { Gitea } from '../rig/gitops/gitea.ts';
import { bundleOperator } from '../rig/operator/bundle-operator.ts';
import { podsOf, type SeenPod } from '../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../rig/operator/operator-process.ts';
import { resourceOf } from '../rig/otlp-senders/scripted-requests.ts';
import { SAMPLE_IMAGE, sampleImage } from '../rig/real-node/sample-workload.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { CHART, NAMESPACE } from './helm.ts';

/** The root of the project. */
export const ROOT = join(import.meta.dirname, '../..');
/** Namespace of the workloads. */
export const SHOP = 'shop';
/** The CRD that the upgrade adds. */
export const NEW_CRD = 'releaseverdicts.homeostat.dev';

/** Reads the objects of a file of examples/. @param url replaces the placeholder for Homeostat's repository */
export const exampleObjects = async (path: string, url = '') => {
  const text = await readFile(join(ROOT, 'examples', path), 'utf8');
  const own = text.replace('https://git.example.com/platform/homeostat.git', url);
  return parseAllDocuments(own).map((each) => each.toJSON());
};

/** A Deployment. The requests of a version that begins with `bad` fail, and one with `idle` gets none. */
export const workload = (name: string, version: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name, namespace: SHOP },
  spec: {
    replicas: 1,
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name, version } },
      spec: { containers: [{ name: 'app', image: SAMPLE_IMAGE }] },
    },
  },
});

/** An object of Homeostat's in the namespace of the workloads. */
export const ownObject = (kind: string, name: string, spec: object) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind,
  spec,
  metadata: { name, ...(kind !== 'ClusterHealingPolicy' && { namespace: SHOP }) },
});

/** The spec of a policy that only watches releases, and briefly. */
export const WATCHING = {
  targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
  triggers: [{ name: 'release', rolloutRegression: { within: '30s' } }],
  actions: [{ name: 'restart', restart: {} }],
};

const INVARIANT = { target: { kind: 'Deployment', selector: {} } };

/** Valid objects, although an invariant is violated, one policy is paused and another selects nothing. */
export const VALID = [
  ownObject('HealingPolicy', 'valid', WATCHING),
  ownObject('HealingPolicy', 'paused', { ...WATCHING, pauseRequests: ['on-call'] }),
  ownObject('ClusterHealingPolicy', 'early', {
    ...WATCHING,
    namespaceSelector: { matchLabels: { team: 'later' } },
  }),
  ownObject('InvariantSpec', 'violated', { ...INVARIANT, cel: { expression: '1 > 2' } }),
];

const ROLLING_BACK = { ...WATCHING, mode: 'Auto', actions: [{ name: 'back', rollback: {} }] };

/** One object of each kind that the API server accepts and that cannot work. @param approver who applies them */
export const broken = (approver: string) => [
  // The chart was installed without the permission to roll back.
  ownObject('HealingPolicy', 'broken', ROLLING_BACK),
  ownObject('ClusterHealingPolicy', 'broken', {
    ...ROLLING_BACK,
    triggers: [{ name: 'errors', errorRate: {} }],
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': SHOP } },
  }),
  ownObject('InvariantSpec', 'broken', { ...INVARIANT, cel: { expression: 'nothing.here >' } }),
  ownObject('HealingApproval', 'broken', {
    actionRef: { name: 'gone', uid: 'gone' },
    decision: 'Approve',
    approver,
  }),
];

/** Puts each object in a file of its own. */
export const filesOf = (
  folder: string,
  objects: readonly { kind: string; metadata: { name: string } }[],
) =>
  Object.fromEntries(
    objects.map((each) => [`${folder}/${each.kind}-${each.metadata.name}.yaml`, each]),
  );

const requestsOf = ({ metadata: { uid, labels } }: SeenPod, nowMs: number) => {
  const spans = Array.from({ length: 10 }, (_, at) => ({
    traceId: randomBytes(16).toString('hex'),
    spanId: randomBytes(8).toString('hex'),
    kind: 2,
    name: 'GET /cart',
    startTimeUnixNano: `${nowMs - 90 * at - 20}000000`,
    endTimeUnixNano: `${nowMs - 90 * at}000000`,
    status: { code: labels['version']?.startsWith('bad') && at < 4 ? 2 : 0 },
  }));
  return { resource: resourceOf({ uid }), scopeSpans: [{ spans }] };
};

const sendRequests = async (cluster: ControlPlane, address: string): Promise<void> => {
  const serving = (await podsOf(cluster, SHOP)).filter(
    ({ metadata: { labels }, status }) =>
      labels['version']?.startsWith('idle') === false &&
      status.conditions?.some((each) => each.type === 'Ready' && each.status === 'True'),
  );
  await fetch(`http://${address}/v1/traces`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', connection: 'close' },
    body: JSON.stringify({ resourceSpans: serving.map((pod) => requestsOf(pod, Date.now())) }),
    signal: AbortSignal.timeout(30_000),
  });
};

/**
 * Reports ten requests a second for each Ready pod of a workload.
 * @param receiver finds the operator's OTLP address; undefined: it is not there
 */
const stageOn = async (cluster: ControlPlane, receiver: () => Promise<string | undefined>) => {
  const kubectl = (...args: readonly string[]) => kubectlOrThrow(cluster, args);
  await kubectl('create', 'namespace', SHOP);
  const send = async (): Promise<void> => {
    const address = await receiver();
    if (address !== undefined) await sendRequests(cluster, address);
  };
  // An operator that is being replaced refuses some.
  const traffic = setInterval(() => void send().catch(() => undefined), 1_000);
  return {
    cluster,
    kubectl,
    /** Waits for a verdict on the first release of a workload; by then it has served requests. */
    baseline: (name: string) =>
      cluster.waitFor(`${name} has a verdict`, async () => {
        const path = `/apis/homeostat.dev/v1alpha1/namespaces/${SHOP}/releaseverdicts/${name}`;
        const [release] =
          (await cluster.request<ReleaseVerdict>('GET', path)).body.status.releases ?? [];
        return (release?.after?.requests ?? 0) >= 60;
      }),
    /** Lists what the chart has in the cluster, without the CRDs. */
    installed: async () => {
      const kinds =
        'deployments,pods,services,serviceaccounts,roles,rolebindings,clusterroles,clusterrolebindings,leases,jobs,poddisruptionbudgets,validatingadmissionpolicies,validatingadmissionpolicybindings';
      const selector = '--selector=app.kubernetes.io/instance=homeostat';
      return (await kubectl('get', kinds, '-A', selector, '-o', 'name'))
        .split('\n')
        .filter(Boolean);
    },
    stop: async () => {
      clearInterval(traffic);
      await cluster.stop();
    },
  };
};

/** A started stage. */
export type Stage = Awaited<ReturnType<typeof stageOn>>;

/** Starts a real node that has the operator's image. */
export const startRealStage = async (): Promise<Stage> => {
  const scratch = await mkdtemp(join(tmpdir(), 'homeostat-gitops-'));
  const images = [(await packImageArchive(join(scratch, 'image'))).path, await sampleImage()];
  const node = await startRealNode({ images, metricsServer: false, dns: false });
  await rm(scratch, { recursive: true, force: true });
  // The helpers for controllers use nothing that a real node's cluster lacks.
  return stageOn(node as unknown as ControlPlane, async () => {
    const path = `/api/v1/namespaces/${NAMESPACE}/services/homeostat`;
    const { spec } = (await node.request<{ spec?: { clusterIP: string } }>('GET', path)).body;
    return spec && `${spec.clusterIP}:4318`;
  });
};

/** Starts a simulated node. The chart's pods run nothing there, so the operator runs beside it, with their account. */
export const startSimulatedStage = async () => {
  const cluster = await startControlPlane({ kwok: true });
  await cluster.addKwokNodes(1);
  let bundled: Promise<string> | undefined;
  const main = () => {
    bundled ??= bundleOperator(cluster);
    return bundled;
  };
  let operator: OperatorProcess | undefined;
  const receiver = async () =>
    operator?.isRunning ? `127.0.0.1:${operator.ports.http}` : undefined;
  return {
    ...(await stageOn(cluster, receiver)),
    main,
    startOperator: async () => {
      const serviceAccount = { namespace: NAMESPACE, name: 'homeostat' };
      operator = await startOperatorProcess({
        main: await main(),
        namespace: NAMESPACE,
        watchdog: cluster.watchdog,
        kubeconfig: await cluster.kubeconfigFor({ serviceAccount }),
        logFile: join(cluster.dir, 'operator.log'),
      });
    },
    stopOperator: () => operator?.stop(),
  };
};

/** A started simulated stage. */
export type SimulatedStage = Awaited<ReturnType<typeof startSimulatedStage>>;

/** Keeps a pod off every node. */
export const NOWHERE = { nodeSelector: { there: 'is-none' } };

/** Creates Homeostat's repository: `v0.1.0` is the chart without one CRD, and `v0.2.0` the whole chart. */
export const chartRepository = async (gitea: Gitea) => {
  const repository = await gitea.createRepository('homeostat', { 'README.md': 'Homeostat' });
  const chart = join(repository.folder, 'charts/homeostat');
  const description = parse(await readFile(join(CHART, 'Chart.yaml'), 'utf8'));
  const commits: string[] = [];
  for (const version of ['0.1.0', '0.2.0']) {
    await cp(CHART, chart, { recursive: true });
    await writeFile(join(chart, 'Chart.yaml'), JSON.stringify({ ...description, version }));
    if (version === '0.1.0') await rm(join(chart, `files/crds/${NEW_CRD}.yaml`));
    await repository.git('add', '--all');
    await repository.git('commit', '--message', version);
    await repository.git('tag', `v${version}`);
    commits.push(await repository.git('rev-parse', 'HEAD'));
  }
  await repository.git('push', 'origin', 'main', '--tags');
  return { url: repository.url, commits };
};
