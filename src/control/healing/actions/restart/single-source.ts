// SPDX-License-Identifier: Apache-2.0
/**
 * A restart needs approval if only one source of evidence supports it. Each check returns what the approver has to
 * weigh, or `null`.
 */
import { isConcurrencyDetector } from '../../../../base/domain/evidence/deadlock.ts';
import { RESIDENT_METRICS } from '../../../../base/domain/evidence/room.ts';
import { RESOURCE_METRICS } from '../../../../base/domain/telemetry/telemetry.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from '../../execute/action.ts';

/** Applies to a Ready pod whose symptom shows only in telemetry. */
export const unconfirmedSymptom = (facts: ActionFacts): string | null => {
  const { evidence, target, peers, release } = facts;
  // Leaks have no `symptom`. They and the findings about concurrency, such as deadlocks, are not judged here.
  if (evidence?.symptom === undefined || isConcurrencyDetector(evidence.detector ?? ''))
    return null;
  if (!target.ready) return null;
  // While a release is a suspect, the guards refuse an automatic restart, so that the rollback is tried first. A reason
  // here would turn that restart into a request. Only a plan that asks anyway, such as the last resort, gets one.
  const isReleaseSuspected = release !== undefined;
  if (isReleaseSuspected && facts.needsApproval !== true) return null;
  const others =
    peers.length > 1
      ? 'the other replicas do not have it, so a restart may help'
      : 'there is no other replica to show that a restart would help';
  return `pod ${target.name} is Ready and only telemetry reports a problem; ${others}`;
};

/**
 * Applies to a leak that only the working set shows, which may be page cache. A full heap rules that out, and so does
 * an OOM kill, because the kernel reclaims page cache before it kills. If metrics-server is the only source, the
 * policy must still opt in to do without the approval then.
 */
export const unconfirmedLeak = (
  facts: Pick<ActionFacts, 'evidence' | 'target' | 'peers' | 'container' | 'policyParams'>,
): string | null => {
  const { evidence, target, peers, container, policyParams } = facts;
  const wasKilled = peers
    .filter(({ templateHash }) => templateHash === target.templateHash)
    .flatMap(({ containers }) => containers)
    .some(({ name, lastTermination: end }) => name === container && end?.reason === 'OOMKilled');
  const doubt = `shows the growth of pod ${target.name}, and it may be page cache, which is harmless`;
  if (evidence?.quantity === RESOURCE_METRICS)
    return wasKilled && at(policyParams, 'metricsServerOnly') === 'AllowAfterOOMKill'
      ? null
      : `only metrics-server ${doubt}`;
  const { lacksResident, fullHeapBytes } = evidence?.measures ?? {};
  return lacksResident && !fullHeapBytes && !wasKilled
    ? `only the working set ${doubt}. ${RESIDENT_METRICS}`
    : null;
};
