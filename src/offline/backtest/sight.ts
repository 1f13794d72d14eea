// SPDX-License-Identifier: Apache-2.0
/** "It would not have acted" is good news only of a policy that could see. This tells where it could not. */

import { scalingStepOf } from '../../api/autoscale.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { actionOf, detectorOf } from '../../api/healing-policy.ts';
import type { InvariantSpec } from '../../api/invariant-spec.ts';
import { restoresObjects } from '../../base/domain/actions/action-traits.ts';
import { isRestorable } from '../../base/domain/cluster/restorable-kinds.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { UNAVAILABLE } from '../../base/domain/evidence/outage.ts';
import type { OtherCluster } from '../../base/domain/telemetry/cluster-labels.ts';
import { type WorkloadCoverage, whyInapplicable } from '../../base/domain/telemetry/coverage.ts';
import {
  type IgnoredCounters,
  ignoredCountersText,
} from '../../base/domain/telemetry/ignored-counters.ts';
import { isTemporal } from '../../control/safety/evaluate-invariants.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { otherClusterNote } from './other-clusters.ts';

/** So many workloads are named in a note. */
const MAX_NAMED = 5;

/** The detectors' own advice is about what to send over OTLP. */
const NOT_IN_PROMETHEUS = {
  requests:
    'Prometheus has no request metrics that this trigger can use, or they count too few requests',
  statements: 'database statements are not read from Prometheus: replay a recording with --otlp',
} as const;

/** Without this note, a rule that could not be evaluated would look like one that held. */
const unknownNote = ({ metadata: { namespace, name }, status }: InvariantSpec): string[] =>
  (status?.conditions ?? [])
    .filter((each) => each.type === 'Holds' && each.status === 'Unknown')
    .map(({ message }) => `InvariantSpec ${namespace}/${name} is Unknown at the end: ${message}`);

/** Names the suspect changes of the kinds that `revert` undoes. */
const revertibleIn = (state: ClusterState, namespace: string): string => {
  const names = state
    .incidents(namespace)
    .flatMap(({ status }) => status?.changes ?? [])
    .filter(
      ({ suspect, type, kind, operation }) =>
        suspect && (type === 'Template' ? operation === 'Recreated' : isRestorable(kind)),
    )
    .map(({ kind, name }) => `${kind} ${name}`);
  return [...new Set(names)].slice(0, MAX_NAMED).join(', ');
};

export class Sight {
  readonly #state: ClusterState;
  /** By trigger and workload: the last evidence that knew nothing; `null`: some did, at some time. */
  readonly #blind = new Map<string, Map<string, Evidence | null>>();
  /** Triggers with the workloads that they do not apply to. */
  readonly #inapplicable = new Set<string>();
  /** Notes, by namespace and source or workload. */
  readonly #ignored = new Map<string, string>();
  readonly #faults = new Map<string, { readonly first: string; readonly times: number }>();

  constructor(state: ClusterState) {
    this.#state = state;
  }

  see(evidence: readonly Evidence[]): void {
    for (const each of evidence) {
      const { trigger, subject, classification } = each;
      const [key, name] = [`${trigger.policyUid}/${trigger.trigger}`, subject.workload?.name ?? ''];
      const workloads = this.#blind.get(key) ?? new Map<string, Evidence | null>();
      if (workloads.get(name) === null) continue;
      this.#blind.set(key, workloads.set(name, classification === 'unknown' ? each : null));
    }
  }

  /** Counts something that went wrong. */
  fault(what: string, detail: string): void {
    const { first = detail, times = 0 } = this.#faults.get(what) ?? {};
    this.#faults.set(what, { first, times: times + 1 });
  }

  /** Notes where telemetry is ignored. */
  noteIgnored(
    clusters: readonly OtherCluster[] = [],
    counters: readonly IgnoredCounters[] = [],
  ): void {
    for (const each of clusters)
      this.#ignored.set(`${each.source} ${each.namespace}`, otherClusterNote(each));
    for (const each of counters)
      this.#ignored.set(
        `${each.workload} ${each.namespace}`,
        `Namespace ${each.namespace}: ${ignoredCountersText(each)}`,
      );
  }

  /** Notes which triggers do not apply to a workload. What shows it may go with the workload's pods. */
  cover(workloads: readonly WorkloadCoverage[]): void {
    const coverage = new Map(workloads.map((each) => [each.workload.uid, each]));
    for (const [key, ofTrigger] of this.#blind) {
      for (const [name, last] of ofTrigger) {
        if (last !== null && whyInapplicable(last, coverage) !== null)
          this.#inapplicable.add(`${key}/${name}`);
      }
    }
  }

  /** @param hasPolicies false: only InvariantSpecs were given */
  notes(hasPolicies: boolean, isFromPrometheus: boolean): readonly string[] {
    const policies = this.#state.policies();
    return [
      ...(hasPolicies && policies.length === 0
        ? ['No namespace among the objects is selected']
        : []),
      ...this.#ignored.values(),
      ...policies.flatMap((policy) => this.#notesOn(policy, isFromPrometheus)),
      ...this.#state.invariants().filter(isTemporal).flatMap(unknownNote),
      ...[...this.#faults].map(([what, { first, times }]) => `${what} (${times} x): ${first}`),
    ];
  }

  #notesOn(
    { metadata, spec, cluster }: HealingPolicy,
    isFromPrometheus: boolean,
  ): readonly string[] {
    const notes = spec.triggers.flatMap((trigger) => {
      const { name } = trigger;
      // It reads only objects, so it lacks no telemetry.
      if (detectorOf(trigger).type === UNAVAILABLE) return [];
      const key = `${metadata.uid}/${name}`;
      const workloads = [...(this.#blind.get(key) ?? [])].filter(
        ([workload, last]) => last === null || !this.#inapplicable.has(`${key}/${workload}`),
      );
      if (workloads.length === 0) {
        return cluster === undefined ? `trigger ${name} had nothing to evaluate` : [];
      }
      const blind = workloads.filter(([, last]) => last !== null);
      return [...Map.groupBy(blind, ([, last]) => last?.lacks)].flatMap(([lacks, alike]) => {
        const named = alike.slice(0, MAX_NAMED).map(([workload]) => workload);
        const more = alike.length > MAX_NAMED ? ` and ${alike.length - MAX_NAMED} more` : '';
        const why =
          (isFromPrometheus && lacks && NOT_IN_PROMETHEUS[lacks]) || alike[0]?.[1]?.summary;
        return why ? `trigger ${name} could never evaluate ${named.join(', ')}${more}: ${why}` : [];
      });
    });
    const changed = revertibleIn(this.#state, metadata.namespace);
    if (changed !== '' && spec.actions.some((step) => restoresObjects(actionOf(step).type)))
      notes.push(
        `revert is not evaluated, because a replay keeps no values; it might be offered for ${changed}`,
      );
    if (this.#state.actions(metadata.namespace).some((each) => each.spec.raisedLimit))
      notes.push(
        'raiseLimit is checked only against the quotas, LimitRanges, autoscalers and nodes among the objects',
      );
    if (scalingStepOf(spec.actions)) notes.push('autoscale is not evaluated here: use `simulate`');
    if (spec.targets.some(({ quorum }) => quorum !== undefined)) {
      notes.push('quorum is not evaluated: the past state of its members cannot be probed');
    }
    return notes.map((note) => `Policy ${metadata.namespace}/${metadata.name}: ${note}`);
  }
}
