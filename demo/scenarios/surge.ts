// SPDX-License-Identifier: Apache-2.0
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { ratesOf } from '../../src/offline/simulate/scaling/trace/read-trace.ts';
import type { AuditEvent } from '../../test/rig/control-plane/audit.ts';
import { apply, namespaceObject } from '../../test/rig/operator/objects.ts';
import { type Answer, arrivalsOf, isServed, secondsAbove } from '../../test/rig/surge/load.ts';
import { POD } from '../../test/rig/surge/pod.ts';
import { SURGE_IMAGE, surgeObjects } from '../../test/rig/surge/workload.ts';
import type { Check } from '../check.ts';
import type { Narrator } from '../narrator.ts';
import { onlyChanged, operatorWrites, read, serviceAddress } from '../observed.ts';
import type { Outcome, Policy, Scenario } from '../scenario.ts';
import { type Stage, setStage } from '../stage.ts';

const RIG = join(import.meta.dirname, '../../test/rig/surge');
const NAMESPACE = 'shop';
const [PLAIN, HELPED] = ['hpa-only', 'with-homeostat'];
const NAMES = [PLAIN, HELPED];
const GOAL = { seconds: 2, percentile: 0.95 };
const START_SECONDS = 10;
/** Requests in each second. */
const RATES = ratesOf({
  name: 'surge',
  notes: [],
  seconds: [0, 25, 55, 130],
  rates: [5, 5, 45, 45],
});

const policy: Policy = {
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name: 'scale', namespace: NAMESPACE },
  spec: {
    mode: 'Auto',
    targets: [{ name: 'web', kind: 'Deployment', resourceName: HELPED }],
    actions: [
      {
        name: 'scale',
        autoscale: { slo: { latency: `${GOAL.seconds}s`, concurrency: POD.workers } },
      },
    ],
  },
};

interface Autoscaler {
  readonly spec: { readonly minReplicas: number };
}

/** Checks that the policy helped, given the answers of the Deployment without it and of that with it. */
export const surgeChecks = (
  plain: readonly Answer[],
  helped: readonly Answer[],
  audit: readonly AuditEvent[],
): readonly Check[] => {
  const writes = operatorWrites(audit, NAMESPACE);
  const minimums = writes.map(
    ({ responseObject }) => (responseObject as Partial<Autoscaler>).spec?.minReplicas ?? 1,
  );
  const highest = Math.max(1, ...minimums);
  const [without, withPolicy] = [secondsAbove(plain, GOAL), secondsAbove(helped, GOAL)];
  return [
    {
      claim: "Homeostat raised the HPA's minimum",
      hasPassed: highest > 1,
      detail: `audit log: minReplicas went from 1 to ${highest}`,
    },
    {
      claim: 'the latency goal was missed for less time',
      hasPassed: withPolicy < without,
      detail: `${withPolicy} s, against ${without} s with the HPA alone`,
    },
    onlyChanged(writes, `horizontalpodautoscalers/${HELPED}`),
  ];
};

const statusOf = ({ name, pods, answers }: Side): string => {
  const recent = answers.slice(-50);
  const late = recent.filter(({ latencyMs }) => (latencyMs ?? Infinity) > 1000 * GOAL.seconds);
  const percent = Math.round((100 * late.length) / Math.max(1, recent.length));
  return `${name}: ${pods} Ready, ${percent}% late`;
};

/** One Deployment, and what has been seen of it. */
interface Side {
  readonly name: string;
  readonly host: string;
  readonly answers: Answer[];
  pods: number;
}

/** Sends the load from a process of its own, which a busy machine holds up less than this one. */
const sendLoad = async ({ cluster: { watchdog } }: Stage, sides: readonly Side[]) => {
  const hosts = sides.map(({ host }) => host);
  const generator = fork(join(RIG, 'generator.ts'), hosts, {
    detached: true,
    execArgv: [],
    stdio: ['pipe', 'ignore', 'inherit', 'ipc'],
    env: { ...process.env, ...watchdog.environment },
  });
  generator.on('message', ({ host, answer }: { host: string; answer: Answer }) => {
    sides.find((side) => side.host === host)?.answers.push(answer);
  });
  generator.stdin?.end(JSON.stringify(arrivalsOf(RATES, 1)));
  const [code] = await once(generator, 'close');
  if (code !== 0) throw new Error('the load generator ended early');
};

const play = async (stage: Stage, sides: readonly Side[], narrator: Narrator): Promise<Outcome> => {
  narrator.say('demo', `sends both the same requests for ${RATES.length} s`);
  const status = (): string => {
    const second = Math.floor((sides[0]?.answers.at(-1)?.atMs ?? 0) / 1000);
    return [`${Math.round(RATES[second] ?? 0)} req/s`, ...sides.map(statusOf)].join(' | ');
  };
  let minimum = 1;
  const poll = async (): Promise<void> => {
    for (const side of sides) {
      type Deployment = { status: { readyReplicas?: number } };
      const deployment = await read<Deployment>(stage, NAMESPACE, 'deployments', side.name);
      side.pods = deployment.status.readyReplicas ?? 0;
    }
    const { spec } = await read<Autoscaler>(stage, NAMESPACE, 'horizontalpodautoscalers', HELPED);
    if (spec.minReplicas === minimum) return;
    minimum = spec.minReplicas;
    narrator.say('homeostat', `sets minReplicas of its HPA to ${minimum} for the forecast load`);
  };
  // The checks do not depend on it, so a failed read only delays a line.
  const timer = setInterval(() => void poll().catch(() => undefined), 1000);
  await narrator
    .progress('app', status, sendLoad(stage, sides))
    .finally(() => clearInterval(timer));
  const [plain = [], helped = []] = sides.map(({ answers }) => answers);
  const checks = surgeChecks(plain, helped, await stage.cluster.audit.read());
  return { checks, query: ['why', HELPED, '-n', NAMESPACE] };
};

/** Two equal Deployments get the same surge; the one with a policy has its replicas sooner. */
export const surge: Scenario = {
  title: 'A traffic surge',
  introduction: `Two identical Deployments, ${PLAIN} and ${HELPED}, each have an HPA that aims at 70% CPU. A pod serves ten requests a second and takes ${START_SECONDS} s to start. The load on each rises from 5 to 45 requests a second. A request counts as late if it is refused or takes over ${GOAL.seconds} s.`,
  namespace: NAMESPACE,
  policy,
  policyNote:
    'Nothing is shortened for the demo. Homeostat has never seen this load: it forecasts it from the traces of these two minutes. The comparison needs about one free CPU core.',
  startCluster: setStage,
  prepare: async (stage) => {
    const { cluster, endpoint } = stage;
    await stage.addProgram(SURGE_IMAGE, join(RIG, 'program.ts'));
    await apply(cluster, [
      namespaceObject(NAMESPACE),
      ...NAMES.flatMap((name) =>
        surgeObjects({ namespace: NAMESPACE, name, endpoint, startSeconds: START_SECONDS }),
      ),
      policy,
    ]);
    const sides: Side[] = [];
    for (const name of NAMES) {
      const host = await serviceAddress(stage, NAMESPACE, name);
      await cluster.waitFor(`${name} answers`, () => isServed(host, POD.serviceMs));
      sides.push({ name, host, answers: [], pods: 1 });
    }
    // The cluster's watchdog ends the load generator.
    return { play: (narrator) => play(stage, sides, narrator), stop: () => undefined };
  },
};
