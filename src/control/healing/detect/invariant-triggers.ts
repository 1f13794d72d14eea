// SPDX-License-Identifier: Apache-2.0
/**
 * Turns the evaluations of InvariantSpecs into the evidence of the triggers that name them. Each evaluation arrives
 * through `note`. Every five seconds, `round` stores the newest one for each trigger and workload.
 */

import { detectorOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import type { InvariantSpec } from '../../../api/invariant-spec.ts';
import { invariantTrigger } from '../../../api/remediation-rule.ts';
import type { WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { Evidence, TriggerRef } from '../../../base/domain/evidence/evidence.ts';
import { type Sources, withSources } from '../../../base/domain/evidence/sources.ts';
import type { Clock, UnixMs } from '../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import type { InvariantResult } from '../../safety/invariant.ts';
import type { EvidenceStore } from './evidence-store.ts';

const INTERVAL_MS = 5_000;
/**
 * An older evaluation is ignored. Evaluations are at most ten seconds apart, and stop when the InvariantSpec is
 * deleted or no longer applies.
 */
const STALE_MS = 30_000;

/** The last evaluation of one InvariantSpec on one workload. */
interface Reading extends Pick<InvariantResult, 'verdict' | 'values'> {
  readonly atMs: UnixMs;
  /** Since when, and in how many evaluations, it has had this verdict. */
  readonly sinceMs: UnixMs;
  readonly samples: number;
  readonly firing: boolean;
  readonly sources?: Sources | undefined;
}

const triggersOf = oncePer(({ metadata, spec, cluster }: HealingPolicy) =>
  spec.triggers.flatMap((each) => {
    const { type, params } = detectorOf(each);
    if (type !== invariantTrigger.id) return [];
    const name = invariantTrigger.params.safeParse(params).data?.name;
    const trigger: TriggerRef = {
      policyUid: metadata.uid,
      policyNamespace: metadata.namespace,
      policyName: metadata.name,
      ...(cluster !== undefined && { ofCluster: true }),
      trigger: each.name,
    };
    return name ? { name, trigger } : [];
  }),
);

const WORDING_BY_VERDICT = {
  True: { classification: 'healthy', text: 'holds' },
  False: { classification: 'violated', text: 'does not hold' },
  Unknown: { classification: 'unknown', text: 'cannot be evaluated' },
} as const;

const NOT_EVALUATED: Reading = {
  verdict: 'Unknown',
  values: 'check that it exists and applies to this workload',
  atMs: 0,
  sinceMs: 0,
  samples: 0,
  firing: false,
};

const evidenceOf = (
  { name, trigger }: ReturnType<typeof triggersOf>[number],
  workload: WorkloadRef,
  { verdict, values, atMs, sinceMs, samples, firing, sources = {} }: Reading,
): Evidence => {
  const { classification, text } = WORDING_BY_VERDICT[verdict];
  const evidence: Evidence = {
    detector: invariantTrigger.id,
    trigger,
    subject: { pod: { namespace: workload.namespace, name: '', uid: '' }, workload, container: '' },
    symptom: { sinceMs: verdict === 'False' ? sinceMs : null, traceIds: [] },
    classification,
    firing,
    quantity: 'invariant',
    window: { fromMs: sinceMs, toMs: atMs },
    newestSampleMs: atMs,
    sampleIntervalMs: INTERVAL_MS,
    samples,
    summary: `${workload.name}: InvariantSpec ${name} ${text}: ${values}`,
    observed: {
      subject: workload.name,
      fact: `InvariantSpec ${name} ${text}: ${values}`,
      type: 'Other',
      topic: `InvariantSpec ${name} ${text}`,
    },
    measures: { confirmations: Number(verdict === 'False') },
  };
  return withSources(evidence, sources);
};

export class InvariantTriggers {
  newest: readonly Evidence[] = [];
  readonly #clock: Clock;
  readonly #store: EvidenceStore;
  /** One for each InvariantSpec and workload that a trigger watches. */
  #readings = new Map<string, Reading>();
  #dueAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, store: EvidenceStore) {
    this.#clock = clock;
    this.#store = store;
  }

  /** Records an evaluation, and returns whether a trigger watches it. Others are ignored. */
  note(
    { metadata, spec, status }: InvariantSpec,
    { ref }: WorkloadFacts,
    { verdict, values }: InvariantResult,
    sources?: Sources,
  ): boolean {
    const key = `${metadata.name}/${ref.uid}`;
    const before = this.#readings.get(key);
    const atMs = this.#clock.wallMs();
    // `round` makes an entry for everything that a trigger watches, so there is no trigger for this one.
    if (before === undefined) return false;
    // If the verdict is new to this process, the status may have the time at which an earlier leader first saw it.
    const row = status?.workloads?.find(
      (each) => each.workload === `${ref.kind}/${ref.name}` && each.verdict === verdict,
    );
    const { sinceMs, samples } =
      before.verdict === verdict
        ? before
        : { sinceMs: row ? Date.parse(row.since) : atMs, samples: 0 };
    const firing = verdict === 'False' && atMs - sinceMs >= durationMs(spec.for);
    this.#readings.set(key, {
      verdict,
      values,
      atMs,
      sinceMs,
      samples: samples + 1,
      firing,
      sources,
    });
    return true;
  }

  /** Stores the evidence for each trigger and workload, and decides which evaluations `note` accepts from now on. */
  round(watched: readonly WatchedPolicy[]): void {
    if (this.#clock.monoMs() < this.#dueAtMs) return;
    this.#dueAtMs = this.#clock.monoMs() + INTERVAL_MS;
    const nowMs = this.#clock.wallMs();
    const recent = new Map(
      [...this.#readings].filter(([, { atMs }]) => Math.abs(nowMs - atMs) <= STALE_MS),
    );
    const rows = watched.flatMap(({ policy, targets }) =>
      triggersOf(policy).flatMap((trigger) =>
        targets.workloads
          .filter(({ desiredReplicas }) => desiredReplicas > 0)
          .map(({ ref }) => ({ trigger, ref, key: `${trigger.name}/${ref.uid}` })),
      ),
    );
    this.#readings = new Map(rows.map(({ key }) => [key, recent.get(key) ?? NOT_EVALUATED]));
    this.newest = rows.map(({ trigger, ref, key }) =>
      evidenceOf(trigger, ref, recent.get(key) ?? NOT_EVALUATED),
    );
    this.#store.add(this.newest);
  }
}
