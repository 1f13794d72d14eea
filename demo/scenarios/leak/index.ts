// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import { parseQuantity } from '../../../src/base/domain/text/quantity-text.ts';
import { PATIENCE_MS } from '../../../test/patience.ts';
import { apply } from '../../../test/rig/operator/objects.ts';
import { Driver } from '../../driver.ts';
import type { Narrator } from '../../narrator.ts';
import {
  actionsOf,
  hasEnded,
  list,
  type ObservedAction,
  podsOf,
  read,
  sentAt,
  serviceAddress,
} from '../../observed.ts';
import { examplePolicy } from '../../policy.ts';
import type { Outcome, Policy, Run, Scenario } from '../../scenario.ts';
import { type Stage, setStage } from '../../stage.ts';
import { leakChecks, mebibytes, type Peak, roomChecks } from './checks.ts';
import { DEMO_IMAGE, LEAK, PORT, SHOP, WEB, webObjects } from './manifests.ts';

const POLICY = 'web-leak';
const BAR = 24;

const policyWith = (changes: object) =>
  examplePolicy(
    'policies/memory-leak.yaml',
    { name: POLICY, namespace: SHOP },
    {
      safety: undefined,
      verify: { initialDelay: '5s', window: '15s', interval: '1s' },
      ...changes,
    },
  );

/** What the program answers to each request. */
interface Usage {
  readonly pod: string;
  readonly usedBytes: number;
}

const memoryLine = ({ pod, usedBytes }: Usage, limitBytes: number): string => {
  const filled = Math.min(BAR, Math.round((BAR * usedBytes) / limitBytes));
  const bar = '█'.repeat(filled) + '░'.repeat(BAR - filled);
  return `${pod} ${bar} ${mebibytes(usedBytes)} of ${mebibytes(limitBytes)} MiB`;
};

const narrateAction = (
  action: ObservedAction,
  hasPassedLimit: boolean,
  readyPods: readonly string[],
  narrator: Narrator,
): void => {
  const { target, cause } = action.spec;
  const { phase } = action.status ?? {};
  const growth = mebibytes(60 * Number(cause.measures['slopeBytesPerSecond']));
  const seconds = Math.round(Number(cause.measures['ttoMedianTimeToOomMs']) / 1000);
  const forecast = Number.isFinite(growth + seconds)
    ? `: it grows by ${growth} MiB a minute and will reach its limit in about ${seconds} s`
    : '';
  const proof = `: it has passed its original limit of ${mebibytes(LEAK.limitBytes)} MiB, where it would have been killed`;
  narrator.sayOnce(
    'homeostat',
    `detects a leak in ${target.name}${hasPassedLimit ? proof : forecast}`,
  );
  if (sentAt(action, 0) !== undefined) {
    narrator.sayOnce('homeostat', `starts a replacement while ${target.name} keeps serving`);
  }
  for (const name of readyPods.filter((each) => each !== target.name)) {
    narrator.sayOnce('kubernetes', `${name} is Ready`);
  }
  if (sentAt(action, 1) !== undefined) {
    narrator.sayOnce('homeostat', `evicts ${target.name}, and watches the new pod`);
  }
  if (phase === 'Succeeded') {
    narrator.sayOnce('homeostat', `confirms that replacing ${target.name} helped`);
  }
};

class LeakRun implements Run {
  readonly #stage: Stage;
  readonly #leaks: number;
  readonly #driver: Driver;
  readonly #killed = new Set<string>();
  readonly #peaks = new Map<string, Peak>();
  #usage: Usage;

  constructor(stage: Stage, url: string, usage: Usage, leaks: number) {
    this.#stage = stage;
    this.#leaks = leaks;
    this.#usage = usage;
    this.#driver = new Driver(
      LEAK.requestsPerSecond,
      () => url,
      (body) => {
        this.#usage = JSON.parse(body);
        this.#see(this.#usage.pod, this.#usage);
      },
    );
  }

  async play(narrator: Narrator): Promise<Outcome> {
    const [stage, leaks] = [this.#stage, this.#leaks];
    narrator.say('app', this.#memoryLine());
    const healed = stage.cluster.waitFor(
      'the leaking pod is replaced',
      async () => {
        const ended = (await this.#poll(narrator)).filter(hasEnded);
        return ended.length >= leaks && ended;
      },
      PATIENCE_MS + leaks * LEAK.seconds * 1000,
    );
    const actions = await narrator.progress('app', () => this.#memoryLine(), healed);
    await this.stop();
    const events = await list<{ reason: string }>(stage, SHOP, 'events');
    const checks = leakChecks({
      leaks,
      actions,
      requests: this.#driver,
      killed: [...this.#killed],
      audit: await stage.cluster.audit.read(),
      policy: await read(stage, SHOP, 'healingpolicies', POLICY),
      eventReasons: events.map(({ reason }) => reason),
    });
    const peak = this.#peaks.get(actions[0]?.spec.target.name ?? '');
    const ofRoom = stage.kind === 'real' ? roomChecks(LEAK.limitBytes, peak) : [];
    return { checks: [...ofRoom, ...checks], query: ['why', WEB, '-n', SHOP] };
  }

  stop(): Promise<void> {
    return this.#driver.stop();
  }

  #memoryLine(): string {
    return memoryLine(this.#usage, this.#peaks.get(this.#usage.pod)?.limitBytes ?? LEAK.limitBytes);
  }

  #see(pod: string, { usedBytes = 0, limitBytes = 0 }: Partial<Peak>): void {
    const before = this.#peaks.get(pod) ?? { usedBytes: 0, limitBytes: LEAK.limitBytes };
    this.#peaks.set(pod, {
      usedBytes: Math.max(before.usedBytes, usedBytes),
      limitBytes: Math.max(before.limitBytes, limitBytes),
    });
  }

  async #poll(narrator: Narrator): Promise<readonly ObservedAction[]> {
    // In this order, so that the pod which made an eviction possible is seen Ready with it.
    const all = await actionsOf(this.#stage, SHOP, POLICY);
    const pods = await podsOf(this.#stage, SHOP, WEB);
    for (const { name, memoryLimit = '' } of pods) {
      const limitBytes = parseQuantity(memoryLimit) ?? 0;
      this.#see(name, { limitBytes });
      if (limitBytes <= LEAK.limitBytes) continue;
      narrator.sayOnce(
        'homeostat',
        `gives ${name} room: its limit is now ${mebibytes(limitBytes)} MiB, without a restart`,
      );
    }
    const actions = all.filter(({ spec }) => 'restart' in spec.action);
    const readyPods = pods.filter(({ isReady }) => isReady).map(({ name }) => name);
    for (const { name } of pods.filter(({ restartCount }) => restartCount > 0)) {
      this.#killed.add(name);
      narrator.sayOnce('kubernetes', `the container of ${name} was killed and restarted`);
    }
    for (const action of actions) {
      const { usedBytes = 0 } = this.#peaks.get(action.spec.target.name) ?? {};
      narrateAction(
        action,
        usedBytes > LEAK.limitBytes,
        hasEnded(action) ? [] : readyPods,
        narrator,
      );
    }
    return actions;
  }
}

const leakUnder = (policy: Policy, policyNote: string): Scenario => ({
  title: 'A memory leak',
  introduction: `The Deployment web has one replica, and a PodDisruptionBudget that forbids evicting it. It gets ${LEAK.requestsPerSecond} requests a second and keeps some memory of each, so it would be killed within two minutes. It reports its memory through the OpenTelemetry SDK.`,
  namespace: SHOP,
  policy,
  policyNote,
  startCluster: setStage,
  prepare: async (stage, { isLong }) => {
    await stage.addProgram(DEMO_IMAGE, join(import.meta.dirname, '../../program/main.ts'));
    await apply(stage.cluster, [...webObjects({ endpoint: stage.endpoint, leak: LEAK }), policy]);
    const url = `http://${await serviceAddress(stage, SHOP, WEB)}:${PORT}`;
    const usage = await stage.cluster.waitFor('web answers through its Service', async () => {
      const response = await fetch(url, { signal: AbortSignal.timeout(2000) });
      return (await response.json()) as Usage;
    });
    return new LeakRun(stage, url, usage, isLong ? 2 : 1);
  },
});

/** A pod that leaks is replaced before it runs out of memory, and no request is lost. Only a kubelet can give it room first. */
export const leak: Scenario = {
  ...leakUnder(
    policyWith({ triggers: [{ name: 'leak', memoryLeak: { resolution: '1s' } }] }),
    'This is the policy from the README in mode Auto, with two additions that save you time. Without `resolution`, Homeostat observes a new container for at least three minutes, longer than this one lives. Without `verify`, it watches the new pod for ten minutes.',
  ),
  onRealNode: leakUnder(
    policyWith({
      actions: [
        { name: 'restart', restart: {} },
        { name: 'room', resize: { byPercent: 100 } },
      ],
    }),
    'This is the policy from the README in mode Auto, with the `resize` step of the recommended policy. A container near its limit gets a higher one in place, and is restarted only if it passes the original limit, so a cache that levels off would stay. Without `verify`, Homeostat watches the new pod for ten minutes.',
  ),
};
