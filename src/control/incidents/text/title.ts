// SPDX-License-Identifier: Apache-2.0
import type { FaultKind } from '../../../base/domain/disturbance.ts';
import { findingTitle } from '../concurrency-text.ts';
import { detectorOf, type IncidentFacts, isLeak } from './facts.ts';
import { inWords } from './words.ts';

/** Each is followed by the name of the service at fault. */
const FAULTS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    Rollout: 'Bad release of',
    Configuration: 'Bad configuration change in',
    Scaling: 'Harmful scaling of',
    Crash: 'Crashes in',
    Memory: 'Memory shortage in',
    Cpu: 'CPU shortage in',
    Volume: 'Volume filling up in',
    SlowQuery: 'Slow query in',
    Database: 'Database errors in',
    PoolExhausted: 'Exhausted connection pool in',
    Network: 'Network fault on the way to',
    Code: 'Errors in',
    Slow: 'Slowdown in',
    Silent: 'No response from',
    Unavailable: 'No Ready pod in',
    Upstream: 'Failing calls to',
    Surge: 'Traffic surge in',
  } satisfies Record<FaultKind, string>),
);

const REQUESTS: ReadonlyMap<string, string> = new Map([
  ['AutoscaleApproval', 'Autoscaling settings of'],
  ['QuorumAction', 'Proposed change to'],
]);

/** A less likely suspect is not named in a title. */
const LIKELY_PERCENT = 50;

/** Names the problem by its cause, such as `Bad release of catalog`. Without a likely cause it names the symptom. */
export const titleOf = (facts: Pick<IncidentFacts, 'spec' | 'status'>): string => {
  const { spec, status } = facts;
  const { name, uid } = spec.subject.workload;
  const detector = detectorOf(facts);
  const [finding] = status.concurrency ?? [];
  const { cause, doubt } = status.diagnosis ?? {};
  // The crashes that a leak causes are diagnosed too, but the leak says more.
  if (cause !== undefined && status.quorum === undefined && !isLeak(facts)) {
    const fault = `${FAULTS.get(cause.kind) ?? `${inWords(cause.kind)} in`} ${cause.name}`;
    if (doubt === undefined) return fault;
    const isElsewhere = cause.workloadUid !== uid && cause.name !== name;
    if (isElsewhere && cause.percent >= LIKELY_PERCENT) return `${fault} (suspected)`;
  }
  if ('invariantRef' in spec) return `Invariant ${spec.invariantRef.name} violated in ${name}`;
  const symptom = finding === undefined ? inWords(detector) : findingTitle(finding);
  return `${REQUESTS.get(detector) ?? `${symptom} in`} ${name}`;
};
