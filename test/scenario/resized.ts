// SPDX-License-Identifier: Apache-2.0
// A leak on the real node whose restart a window denies until it has outgrown the limit that it began with. It plays in
// a namespace of its own on a stage that has the programs' images and a Collector, so it costs no node of its own.
import { Driver } from '../../demo/driver.ts';
import type { Stage } from '../../demo/stage.ts';
import { parseQuantity } from '../../src/base/domain/text/quantity-text.ts';
import type { ModelObject } from '../../src/offline/simulate/api-server.ts';
import { PATIENCE_MS } from '../patience.ts';
import {
  LEAKING,
  type Pace,
  type Program,
  programObjects,
  REQUESTS_PER_SECOND,
} from '../rig/leaking-programs/programs.ts';
import { apply, namespaceObject, podsReady } from '../rig/operator/objects.ts';

const NAMESPACE = 'sale';
const CORE = `/api/v1/namespaces/${NAMESPACE}`;
const PROGRAM = LEAKING[0] as Program;

const policy = ({ resolutionSeconds, lifeSeconds }: Pace) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name: 'leaks', namespace: NAMESPACE },
  spec: {
    mode: 'Auto',
    targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
    triggers: [
      {
        name: 'leak',
        memoryLeak: { resolution: `${resolutionSeconds}s`, horizon: `${lifeSeconds}s` },
      },
    ],
    actions: [
      { name: 'restart', restart: {} },
      { name: 'resize', resize: {} },
    ],
    windows: [
      {
        name: 'sale',
        kind: 'deny',
        schedule: `0 ${new Date().getUTCHours()} * * *`,
        duration: '2h',
        actions: ['restart'],
      },
    ],
  },
});

/** What was seen of it. */
export interface Resized {
  /** The status of the container when it held more than its first limit, or was killed. */
  readonly container: unknown;
  /** What the record of the resize says. */
  readonly message: string;
  readonly lostRequests: readonly string[];
}

/** Starts the program and applies its policy. It leaks only once it gets requests. */
export const startResized = async ({ cluster }: Stage, pace: Pace): Promise<void> => {
  await apply(cluster, [namespaceObject(NAMESPACE), ...programObjects(NAMESPACE, PROGRAM, pace)]);
  await podsReady(cluster, [NAMESPACE], 1);
  await apply(cluster, [policy(pace)]);
};

/** Plays it until the pod is replaced. */
export const playResize = async ({ cluster }: Stage, pace: Pace): Promise<Resized> => {
  const list = async <T = ModelObject>(path: string): Promise<readonly T[]> =>
    (await cluster.request<{ items?: readonly T[] }>('GET', path)).body.items ?? [];
  const statusOf = async (step: string) =>
    (await list(`/apis/homeostat.dev/v1alpha1/namespaces/${NAMESPACE}/healingactions`)).find(
      ({ spec }) => spec.step.name === step,
    )?.status;
  const outgrown = async (): Promise<unknown> => {
    const [used] = await list<{ containers: readonly { usage: { memory: string } }[] }>(
      `/apis/metrics.k8s.io/v1beta1/namespaces/${NAMESPACE}/pods`,
    );
    const bytes = parseQuantity(used?.containers[0]?.usage.memory ?? '') ?? 0;
    const status = (await list(`${CORE}/pods`))[0]?.status.containerStatuses[0];
    return bytes > PROGRAM.limitMib * 2 ** 20 || status.restartCount > 0 ? status : undefined;
  };
  const url = `http://${(await list(`${CORE}/services`))[0]?.spec.clusterIP}`;
  await cluster.waitFor('the Service answers', async () => (await fetch(url)).ok);
  const driver = new Driver(REQUESTS_PER_SECOND, () => url);
  const patienceMs = PATIENCE_MS + 2_000 * pace.lifeSeconds;
  try {
    const container = await cluster.waitFor('it outgrows its limit', outgrown, patienceMs);
    await cluster.kubectl([
      'patch',
      'healingpolicy',
      'leaks',
      '-n',
      NAMESPACE,
      '--type=merge',
      '-p',
      '{"spec":{"windows":null}}',
    ]);
    await cluster.waitFor(
      'the resized pod is replaced',
      async () => (await statusOf('restart'))?.replacement,
      patienceMs,
    );
    return {
      container,
      message: (await statusOf('resize'))?.message,
      lostRequests: driver.failures,
    };
  } finally {
    await driver.stop();
  }
};
