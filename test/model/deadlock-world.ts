// SPDX-License-Identifier: Apache-2.0
/**
 * The world of causes with a deadlock in it. A blocker is named until it is evicted, and the deadlock lasts until its
 * process is gone, as with the real detector.
 */
import type { Deadlock } from '../../src/base/domain/evidence/deadlock.ts';
import type { Evidence } from '../../src/base/domain/evidence/evidence.ts';
import type { ModelObject } from '../../src/offline/simulate/api-server.ts';
import { CauseWorld, CHAIN } from './cause-world.ts';
import { ACTIONS } from './shop.ts';

const POLICY = { triggers: [{ name: 'deadlock', deadlock: {} }] };

export class DeadlockWorld extends CauseWorld {
  /** What callers see while nothing is stuck. */
  calls: Evidence['measures'] = { callsFinished: 60, callsStuck: 0 };
  witnesses: readonly string[] = ['stock', 'cart'];
  kind: Deadlock['kind'] = 'Threads';
  /** Workloads that fire although they have no blocker. */
  waiters: readonly string[] = [];
  readonly #stuck: string[] = [];
  #sinceMs = 0;

  /** Returns a world whose pods have run for a while. */
  static async start(
    policy: object = {},
    from: 'known' | 'polled' | 'unattributed' = 'known',
  ): Promise<DeadlockWorld> {
    const world = new DeadlockWorld({ ...POLICY, ...policy });
    world.sources = { isPolled: from === 'polled', isUnattributed: from === 'unattributed' };
    world.finding = (name) => world.#finding(name);
    world.served = {
      requests: 100,
      errors: 0,
      duration: { p50: 5, p95: 9, p99: 9 },
      observedMs: 100_000,
      perSecond: 1,
    };
    world.restart();
    await world.clock.advance(120_000);
    return world;
  }

  override addPolicy(name: string, change: object): void {
    super.addPolicy(name, { ...POLICY, ...change });
  }

  pods(name: string): readonly ModelObject[] {
    return this.workloads.get(name)!.pods();
  }

  /** Lets these pods block, and returns their names. */
  lock(kind: Deadlock['kind'], pods: readonly ModelObject[]): readonly string[] {
    if (this.#present().length === 0) this.#sinceMs = this.clock.wallMs() - 30_000;
    this.kind = kind;
    this.#stuck.push(...pods.map(({ metadata }) => metadata.uid));
    return pods.map(({ metadata }) => metadata.name);
  }

  /** Adds a PodDisruptionBudget that is met. */
  addBudget(name: string, disruptionsAllowed: number): void {
    this.server.put(
      { group: 'policy', resource: 'poddisruptionbudgets' },
      {
        metadata: { name, namespace: 'shop' },
        spec: { selector: { matchLabels: { app: name } } },
        status: {
          observedGeneration: 1,
          currentHealthy: 2,
          desiredHealthy: 2 - disruptionsAllowed,
          disruptionsAllowed,
        },
      },
    );
  }

  unlock(): void {
    this.#stuck.length = 0;
  }

  /** The names of the evicted pods, in order. */
  evicted(): readonly string[] {
    return this.server.audit
      .filter(
        ({ request, status }) =>
          request.subresource === 'eviction' && !request.dryRun && status < 300,
      )
      .map(({ request }) => request.name ?? '');
  }

  records(): readonly ModelObject[] {
    return this.server.all(ACTIONS);
  }

  /** Mode, phase and reason of each HealingAction. */
  outcomes(): readonly string[] {
    return this.records().map(({ spec, status }) =>
      `${spec.mode} ${status?.phase} ${status?.reason ?? ''}`.trim(),
    );
  }

  /** Workload, state and reason of each Incident. */
  incidents(): readonly string[] {
    return this.state
      .incidents()
      .map(
        ({ spec, status }) => `${spec.subject.workload.name} ${status?.state} ${status?.reason}`,
      );
  }

  #present() {
    const all = CHAIN.flatMap((name) =>
      this.pods(name).map(({ metadata }) => ({ name, metadata })),
    );
    return this.#stuck.flatMap((uid) => all.filter(({ metadata }) => metadata.uid === uid));
  }

  #finding(name: string): Partial<Evidence> {
    const present = this.#present();
    const fires =
      present.some((each) => each.name === name) ||
      (present.length > 0 && this.waiters.includes(name));
    if (!fires) return { measures: this.calls };
    const blockers = present
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
      .map(({ name: owner, metadata }) => ({
        ...this.subject(owner),
        pod: { namespace: 'shop', name: metadata.name, uid: metadata.uid },
      }));
    const witnesses = this.witnesses.map((each) => this.workloads.get(each)!.uid);
    return {
      firing: true,
      classification: 'stuck',
      summary: `${name}: requests are stuck`,
      symptom: { sinceMs: this.#sinceMs, traceIds: [] },
      deadlock: { kind: this.kind, blockers, witnesses },
    };
  }
}
