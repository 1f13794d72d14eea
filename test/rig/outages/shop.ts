// SPDX-License-Identifier: Apache-2.0
// A traced application in one namespace of the healing benchmark's node, deployed with Helm: client ─► edge ─► orders.
import { join } from 'node:path';
import type { HealingAction } from '../../../src/api/healing-action.ts';
import type { Incident } from '../../../src/api/incident.ts';
import { isAwaitingApproval } from '../../../src/kubernetes/objects/healing-action.ts';
import { manifest, PASSWORD, probe } from '../../bench/heal/application.ts';
import { isRolledOut, startClient } from '../../bench/heal/client.ts';
import { Injector } from '../../bench/heal/injector.ts';
import { type Stage, startStage } from '../../bench/heal/stage.ts';
import { of, POSTGRES, type Values } from '../../bench/heal/teams/shop.ts';
import { helm } from '../../bench/heal/teams/tools.ts';
import { databaseImage, packageTree } from '../cascade/images.ts';
import { databaseObjects } from '../cascade/manifests.ts';
import { bundledProgram } from '../images/bundled-program.ts';
import { nodeAppImage } from '../images/node-app-image.ts';
import type { ProcessFault } from './program.ts';

/** `flaky` fails a third of the requests, and `broken` all. */
export const BUILDS = {
  first: 'orders:1.0.0',
  sound: 'orders:1.0.1',
  flaky: 'orders:1.0.2',
  broken: 'orders:1.0.3',
} as const;

export const build = (name: keyof typeof BUILDS): Values =>
  of('orders', { container: { image: BUILDS[name] } });

const images = async (): Promise<string[]> => {
  const path = '/app/program.mjs';
  const content = await bundledProgram(join(import.meta.dirname, 'program.ts'));
  const files = [{ path, content }, ...(await packageTree('pg'))];
  const entrypoint = ['--max-semi-space-size=2', '--single-threaded', '--max-opt=1', path];
  const builds = Object.entries(BUILDS).map(([key, name]) =>
    nodeAppImage({ name, files, entrypoint, env: { BUILD: key } }),
  );
  return Promise.all([...builds, databaseImage()]);
};

/** Installs the operator of a checkout, with the recommended policy. */
export const startShopStage = (checkout: string, mode: 'Approve' | 'Auto'): Promise<Stage> =>
  startStage({
    checkout,
    images,
    version: 'newest',
    hasTraces: true,
    values: [`offerFixes=true,recommendedPolicy.mode=${mode}`],
    log: console.log,
  });

const container = {
  image: BUILDS.first,
  readinessProbe: { ...probe('/healthz', 9090), periodSeconds: 3 },
};
const USUAL: Values = {
  workloads: {
    edge: { container, env: { UPSTREAM: 'http://orders:8080/' } },
    orders: { container, replicas: 2 },
  },
};

/** The installation must not count as a recent change, and the policy gives new pods five minutes. */
const WARM_UP_SECONDS = 320;
/** Less than the ten minutes of a verification, which must not hold up the next step. */
const RESPONSE_MS = 8 * 60_000;
const CALM_MS = 20_000;

export class Shop extends Injector {
  readonly #clients: ReturnType<typeof startClient>[] = [];
  readonly #approved = new Set<string>();
  readonly #log = new Map<string, string>();
  #values: readonly Values[] = [];
  /** Whether each request is approved during {@link Shop.until}. */
  approves = true;

  constructor(stage: Stage, namespace: string) {
    super(stage, namespace, {});
  }

  /** Installs it, and sends a request a second until it has been healthy for long enough. */
  async open(...values: Values[]): Promise<void> {
    const { stage, namespace } = this;
    const hasDatabase = values.includes(POSTGRES);
    this.#values = [USUAL, ...values];
    await this.apply(
      manifest('v1', 'Namespace', namespace),
      ...(hasDatabase ? databaseObjects(namespace) : []),
    );
    await this.upgrade();
    await this.until('all pods are Ready', () => isRolledOut(stage, namespace));
    if (hasDatabase)
      await this.sql(
        `CREATE ROLE app LOGIN PASSWORD '${PASSWORD}'; CREATE TABLE items (); GRANT SELECT ON items TO app`,
      );
    for (const seconds of [3, 1]) {
      await this.wait(seconds);
      this.#clients.push(startClient(stage, namespace));
    }
    await this.wait(WARM_UP_SECONDS);
    await this.until('it is healthy before the fault', () => this.#isCalm());
  }

  /** Deploys its first values with these on top, and waits for the rollout of `orders`. */
  async upgrade(...changes: Values[]): Promise<void> {
    await helm(this, [...this.#values, ...changes]);
    await this.kubectl('rollout', 'status', 'deployment/orders', '--timeout=5m');
  }

  /** Affects the present pods of `orders`. */
  async breakPods(fault: ProcessFault): Promise<void> {
    for (const address of await this.podIps('orders'))
      await fetch(`http://${address}:9090/${fault}`, {
        method: 'PUT',
        signal: AbortSignal.timeout(30_000),
      });
  }

  incidents(): readonly Incident[] {
    return this.stage.seen.incidents(this.namespace) as unknown as Incident[];
  }

  openIncidents(): readonly Incident[] {
    return this.incidents().filter(({ status }) => status && status.state !== 'Resolved');
  }

  actions(): readonly HealingAction[] {
    return this.stage.seen.actions(this.namespace) as unknown as HealingAction[];
  }

  applied(): readonly HealingAction[] {
    return this.actions().filter(({ status }) => status?.actedAt);
  }

  async image(): Promise<string> {
    const field = '-o=jsonpath={.spec.template.spec.containers[0].image}';
    const args = ['get', 'deployment/orders', '-n', this.namespace, field];
    return (await this.stage.cluster.kubectl(args)).stdout;
  }

  until<Value>(
    what: string,
    check: () => Value | undefined | false,
    deadlineMs = RESPONSE_MS,
  ): Promise<Value> {
    const step = async () => {
      this.#record();
      if (this.approves) await this.#approve();
      return check();
    };
    return this.stage.cluster.waitFor<Value>(what, step, deadlineMs);
  }

  /** Gives something that must not happen the time to happen. */
  async watch(seconds: number): Promise<void> {
    const endMs = Date.now() + 1_000 * seconds;
    await this.until(`${seconds} s have passed`, () => Date.now() > endMs);
  }

  async fails(): Promise<void> {
    await this.until('requests fail', () => this.#recentFailures() >= 3);
  }

  /** Waits until requests have failed and succeed again, and returns the last action. */
  async heals(): Promise<HealingAction> {
    await this.fails();
    return this.until(
      'an action has ended the failures',
      () => this.#isCalm() && this.applied().at(-1),
    );
  }

  /** Prints what the operator has said, and frees the CPU for other namespaces. */
  async close(): Promise<void> {
    for (const client of this.#clients) client.stop();
    this.#record();
    console.log([`Namespace ${this.namespace}:`, ...this.#log.values()].join('\n'));
    await this.remove();
  }

  #recentFailures(): number {
    return this.#clients.flatMap(({ failed }) => failed).filter((ms) => ms > Date.now() - CALM_MS)
      .length;
  }

  #isCalm(): boolean {
    return this.#recentFailures() === 0 && isRolledOut(this.stage, this.namespace);
  }

  async #approve(): Promise<void> {
    for (const {
      metadata: { name },
    } of this.actions().filter(isAwaitingApproval)) {
      if (this.#approved.has(name)) continue;
      this.#approved.add(name);
      // It also exits with 1 while a guard delays the approved action.
      const { code, stderr } = await this.stage.plugin('approve', name, '-n', this.namespace);
      this.#note(['approve', name, code], stderr);
    }
  }

  #note(fields: readonly unknown[], detail: unknown): void {
    const key = fields.join(' ');
    if (!this.#log.has(key))
      this.#log.set(key, `${new Date().toISOString()} ${key} ${JSON.stringify(detail ?? '')}`);
  }

  #record(): void {
    for (const { metadata, status } of this.incidents())
      this.#note([metadata.name, status?.state, status?.reason, status?.title], status?.summary);
    for (const { metadata, spec, status } of this.actions())
      this.#note(
        [metadata.name, Object.keys(spec.action), spec.workload.name, spec.mode, status?.phase],
        status?.message ?? spec.approvalReason,
      );
  }
}
