// SPDX-License-Identifier: Apache-2.0
/** The check of one namespace as the operator runs it: from objects to the condition `Verified` of each policy. */
import type { ConditionResult } from '../../api/conditions.ts';
import { CONFIGURATION_RULES, type ObjectId, objectText, type Rule } from './finding.ts';
import type { Circumstances } from './inventory.ts';
import type { Manifest } from './manifest.ts';
import { type Budget, checkManifests, type Report } from './report.ts';
import { unknownStepIn } from './rules.ts';

/** The type of the condition. */
export const VERIFIED = 'Verified';

/** What is to be checked. Plain data: it crosses threads. */
export interface VerifyRequest extends Circumstances {
  readonly namespace: string;
  readonly manifests: readonly Manifest[];
}

/** The conditions, by the kind and name of their policies; see `objectText`. */
export type VerifyResponse = ReadonlyMap<string, ConditionResult>;

/** The operator may not read LimitRanges, which could supply what these miss. */
const UNCERTAIN: readonly Rule[] = ['NoMemoryLimit', 'AutoscalerWithoutRequests'];

/** Derives the condition of one policy from the report on its namespace. */
export const conditionOf = (
  report: Report,
  policy: Manifest,
  namespace: string,
): ConditionResult => {
  const step = unknownStepIn(policy);
  if (step !== undefined) {
    const message = `step ${step} has no action that this version knows: remove it, or upgrade Homeostat`;
    return { type: VERIFIED, holds: null, reason: 'SearchIncomplete', message };
  }
  const isOwn = ({ policies }: { readonly policies: readonly ObjectId[] }): boolean =>
    policies.some((each) => objectText(each) === objectText(policy.id));
  const [findings, workloads] = [report.findings.filter(isOwn), report.workloads.filter(isOwn)];
  const given = workloads.filter(({ isAssumed }) => !isAssumed);
  const open = given.find(({ verdict }) => verdict === 'Inconclusive');
  const details = `run \`kubectl homeostat verify --cluster -n ${namespace}\``;
  const [first, ...others] = findings.filter(
    ({ level, rule }) => level === 'warning' && !UNCERTAIN.includes(rule),
  );
  if (first !== undefined) {
    // A change of a ClusterHealingPolicy also reaches namespaces that were not checked.
    const isLocal = first.fix?.edits.every(({ object }) => object.namespace === namespace);
    const fix = isLocal ? ` Fix: ${first.fix?.description}.` : '';
    const more = others.length === 0 ? 'For details' : `For ${others.length} more`;
    const message = `${`${first.rule}: ${first.message}.${fix}`.slice(0, 800)} ${more}, ${details}`;
    const reason =
      first.rule in CONFIGURATION_RULES ? 'ConfigurationPreventsHealing' : 'CounterexampleFound';
    return { type: VERIFIED, holds: false, reason, message };
  }
  if (open !== undefined) {
    const message = `${objectText(open.workload)}: ${open.bounds}; ${details}`;
    return { type: VERIFIED, holds: null, reason: 'SearchIncomplete', message };
  }
  const unmodelled = report.unchecked.find(
    ({ cause, object, path }) =>
      cause === 'Unreadable' &&
      path[1] === 'targets' &&
      objectText(object) === objectText(policy.id),
  );
  if (unmodelled !== undefined)
    return { type: VERIFIED, holds: null, reason: 'SearchIncomplete', message: unmodelled.message };
  if (given.length === 0) {
    const message = 'the policy selects no workload, so none was checked';
    return { type: VERIFIED, holds: null, reason: 'NoTargets', message };
  }
  // An InvariantSpec that selects nothing may have been meant for any workload of the namespace.
  const gap = report.unchecked.find(
    ({ object }) => object.kind === 'InvariantSpec' || objectText(object) === objectText(policy.id),
  );
  if (gap !== undefined) {
    const message = `${objectText(gap.object)} was not checked: ${gap.message}; ${details}`;
    return { type: VERIFIED, holds: null, reason: 'SelectsNothing', message };
  }
  const unexplored = new Set(
    given
      .flatMap((each) => each.notExplored)
      .map(
        ({ object: { kind, name } }) =>
          `${kind === 'InvariantSpec' ? '' : 'some steps of '}${kind} ${name}`,
      ),
  );
  const except =
    unexplored.size === 0 ? '' : `, which does not cover ${[...unexplored].join(', ')}`;
  const notes = findings.length === 0 ? '' : `; for ${findings.length} other findings, ${details}`;
  const message = `no violation within the bounds of the model${except}${notes}`;
  return { type: VERIFIED, holds: true, reason: 'HoldsWithinBounds', message };
};

/** Checks the workloads that a policy selects. */
export const verifyNamespace = (
  { namespace, manifests, ...circumstances }: VerifyRequest,
  budget: Budget,
): VerifyResponse => {
  const report = checkManifests(manifests, circumstances, budget, (x) => x.policies.length > 0);
  return new Map(
    manifests
      .filter(({ id }) => id.kind.endsWith('HealingPolicy'))
      .map((policy) => [objectText(policy.id), conditionOf(report, policy, namespace)]),
  );
};
