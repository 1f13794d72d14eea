// SPDX-License-Identifier: Apache-2.0
/**
 * The real loop, guards and protocol over `web`, which calls `cart`, which calls `stock`. The test says what detectors
 * and diagnosis find, so that they can be late, unsure or wrong.
 */

import type { Disturbance, Suspect } from '../../src/base/domain/diagnosis/disturbance.ts';
import { isConcurrencyDetector } from '../../src/base/domain/evidence/deadlock.ts';
import { type Evidence, UNANSWERED } from '../../src/base/domain/evidence/evidence.ts';
import type { Livelock } from '../../src/base/domain/evidence/livelock.ts';
import type { Analysis, Binding } from '../../src/base/domain/messages/analysis.ts';
import type { WorkloadCoverage } from '../../src/base/domain/telemetry/coverage.ts';
import type { ServedRequests } from '../../src/base/domain/telemetry/measured.ts';
import type { Metrics } from '../../src/base/instrumentation/metrics.ts';
import { noTracer } from '../../src/base/instrumentation/trace.ts';
import type { GitHosts } from '../../src/control/gitops/git-host.ts';
import type { Notifier } from '../../src/control/notifications/mail-room.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import { watchedState } from '../../src/offline/backtest/watched-state.ts';
import { ModelApiServer } from '../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { answerBy } from './answer-by.ts';
import { contrastAgainst, disturbanceAt, errorsIn } from './disturbances.ts';
import type { FaultPlan } from './fault-port.ts';
import { OperatorLife } from './operator-life.ts';
import { approvalsChangedOn, installAdmission } from './people.ts';
import { CONTAINER, ModelWorkload } from './workload.ts';

/** The deepest first. */
export const CHAIN = ['stock', 'cart', 'web'] as const;
const namespace = 'shop';

export class CauseWorld {
  readonly clock = new VirtualClock();
  readonly server = new ModelApiServer(this.clock);
  readonly state = watchedState(this.server);
  readonly workloads = new Map<string, ModelWorkload>(
    CHAIN.map((name) => [
      name,
      new ModelWorkload(this.server, this.clock, {
        kind: 'Deployment',
        namespace,
        name,
        replicas: 2,
      }),
    ]),
  );
  /** Since when each fails. */
  /** The workloads whose failures only their callers report. */
  unanswered: readonly string[] = [];
  readonly #failing = new Map<string, number>();
  disturbances: readonly Disturbance[] = [];
  livelocks: readonly Livelock[] = [];
  /** What traces show that `web` calls. */
  called: readonly string[] = [];
  isBlind = false;
  /** The detectors run in another thread, so their evidence can arrive in the middle of a pass. */
  detectsDuringDiagnosis = false;
  /** The newest requests fail too, so an alarm is not merely slow to end. */
  keepsFailing = false;
  coverage: readonly WorkloadCoverage[] = [];
  /** The figures in all evidence. */
  measures: Evidence['measures'] = {};
  /** What the triggers other than `errorRate` say of a workload, over healthy evidence. */
  finding: (name: string) => Partial<Evidence> = () => ({});
  /** What any pod has served. */
  served: ServedRequests | null = null;
  /** For the operators that start from now on. */
  /** Of all its telemetry. */
  sources = { isUnattributed: false, isPolled: false };
  argocdSuspendable: readonly string[] | undefined;
  hub: ConstructorParameters<typeof OperatorLife>[0]['hub'];
  git: GitHosts | undefined;
  notifier: Notifier | undefined;
  metrics: Metrics | undefined;
  operator: OperatorLife;
  #lives = 0;
  /** Sends the present operator its evidence. */
  #detect: () => void = () => undefined;

  constructor(policy: object = {}) {
    this.server.put({ group: '', resource: 'namespaces' }, { metadata: { name: namespace } });
    installAdmission(this.server);
    this.addPolicy('errors', policy);
    this.operator = this.#begin();
  }

  addPolicy(name: string, change: object): void {
    const spec = healingPolicySpecSchema.parse({
      mode: 'Auto',
      targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
      triggers: [{ name: 'errors', errorRate: {} }],
      actions: [
        { name: 'restart', restart: {} },
        { name: 'back', rollback: {} },
      ],
      verify: { initialDelay: '5s', window: '20s', interval: '5s' },
      ...change,
    });
    this.server.put(
      { group: 'homeostat.dev', resource: 'healingpolicies' },
      {
        apiVersion: 'homeostat.dev/v1alpha1',
        kind: 'HealingPolicy',
        metadata: { name, namespace },
        spec,
      },
    );
  }

  /** Lets just these fail. */
  fail(...names: readonly string[]): void {
    for (const name of CHAIN) {
      if (names.includes(name))
        this.#failing.set(name, this.#failing.get(name) ?? this.clock.wallMs());
      else this.#failing.delete(name);
    }
  }

  /** Lets the diagnosis name the first of a chain. */
  blame(cause: Partial<Suspect> = {}, chain: readonly string[] = CHAIN): void {
    const parties = chain.map((name) => ({
      name,
      workload: this.workloads.has(name) ? this.subject(name).workload : null,
    }));
    const { kind = 'Rollout' } = cause;
    const template = this.workloads.get(chain[0] ?? '')?.template;
    const evidence = kind === 'Rollout' && template && { release: contrastAgainst(template) };
    this.disturbances = [disturbanceAt(parties, { ...evidence, ...cause }, this.clock.wallMs())];
  }

  recover(): void {
    this.fail();
    this.disturbances = [];
  }

  /** Where the errors of a workload show most. */
  subject(name: string) {
    const workload = this.workloads.get(name)!;
    // Evidence about a workload outlives its pods.
    const { metadata } = workload.pods().at(-1) ?? { metadata: { name, uid: '' } };
    return {
      pod: { namespace, name: metadata.name, uid: metadata.uid },
      container: CONTAINER,
      workload: { apiVersion: 'apps/v1', kind: 'Deployment', namespace, name, uid: workload.uid },
    };
  }

  /** Lets so many seconds pass. */
  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      this.#detect();
      void this.operator.loop.round();
      await this.clock.advance(1_000);
    }
  }

  /** What operators have changed besides their own kinds. */
  writes(): readonly string[] {
    return this.server.audit
      .filter(
        ({ user, request: { verb, group, dryRun } }) =>
          user === 'operator' &&
          !['get', 'list'].includes(verb) &&
          group !== 'homeostat.dev' &&
          dryRun !== true,
      )
      .map(
        ({ request }) =>
          `${request.subresource ?? request.resource} ${request.name?.split('-')[0]}`,
      );
  }

  #evidence(name: string, { trigger, detector }: Binding): Evidence {
    if (detector !== 'ErrorRate') {
      const healthy = errorsIn(this.subject(name), trigger, null, this.clock.wallMs());
      return { ...healthy, detector, ...this.finding(name) };
    }
    const said = errorsIn(
      this.subject(name),
      trigger,
      this.#failing.get(name) ?? null,
      this.clock.wallMs(),
    );
    const isUnanswered = said.firing && this.unanswered.includes(name);
    if (this.keepsFailing && said.firing)
      Object.assign(said.symptom!, { failingMs: said.newestSampleMs });
    return this.isBlind
      ? {
          ...said,
          firing: false,
          classification: 'unknown',
          lacks: 'requests',
          summary: 'no spans',
        }
      : { ...said, measures: this.measures, ...(isUnanswered && { classification: UNANSWERED }) };
  }

  /** Lets another operator lead, which remembers nothing. */
  restart(faults?: FaultPlan): void {
    this.operator.stop();
    this.operator = this.#begin(faults);
  }

  #begin(faults?: FaultPlan): OperatorLife {
    this.#lives += 1;
    let bound: readonly Binding[] = [];
    let tell: (evidence: readonly Evidence[]) => void;
    const analysis: Analysis = {
      apply: () => undefined,
      observe: () => undefined,
      bind: (bindings) => {
        bound = bindings.filter(
          ({ detector }) => detector === 'ErrorRate' || isConcurrencyDetector(detector),
        );
      },
      onEvidence: (listener) => {
        tell = listener;
      },
      query: answerBy({
        disturbances: ({ kind }) => {
          if (this.detectsDuringDiagnosis) {
            this.measures = { ...this.measures, requests: this.clock.wallMs() };
            this.#detect();
          }
          return { kind, disturbances: this.disturbances };
        },
        changes: ({ kind, workload }) => ({
          kind,
          isNew: false,
          flags: [],
          callees: (workload.name === 'web' ? this.called : []).map((name) => ({
            name,
            workload: this.subject(name).workload,
          })),
        }),
        sources: ({ kind }) => ({ kind, ...this.sources }),
        livelocks: ({ kind }) => ({ kind, livelocks: this.livelocks }),
        coverage: ({ kind }) => ({ kind, workloads: this.coverage }),
        served: ({ kind }) => ({ kind, all: this.served, others: null }),
        symptom: ({ kind, trigger: { policyUid, trigger }, workloadUid }) => {
          const name = CHAIN.find((each) => this.workloads.get(each)?.uid === workloadUid)!;
          const binding = bound.find(
            ({ trigger: own }) => own.policyUid === policyUid && own.trigger === trigger,
          );
          return { kind, evidence: binding === undefined ? null : this.#evidence(name, binding) };
        },
      }),
    };
    this.#detect = () =>
      tell(bound.flatMap((binding) => CHAIN.map((name) => this.#evidence(name, binding))));
    return new OperatorLife({
      identity: 'operator',
      epoch: this.#lives,
      clock: this.clock,
      server: this.server,
      cluster: this.server.portFor('operator'),
      approvalsChanged: approvalsChangedOn(this.server),
      analysis,
      faults,
      hub: this.hub,
      argocdSuspendable: this.argocdSuspendable,
      events: { emit: () => undefined },
      tracer: noTracer,
      git: this.git,
      notifier: this.notifier,
      metrics: this.metrics,
      roundMs: null,
      resourceMetricsIntervalMs: 60_000,
    });
  }
}
