// SPDX-License-Identifier: Apache-2.0
/**
 * Turns the findings about platform objects, such as a node or a webhook, into faults, and builds the status of the
 * Incident of each. A finding that follows from another gets no Incident of its own. incidents.ts writes the result.
 */

import { type IncidentPlatform, PLATFORM_LIMITS } from '../../../../api/platform-incident.ts';
import { worstImpactFirst, worstLevel } from '../../../../base/domain/diagnosis/impact-level.ts';
import { objectText, PLATFORM, someOf } from '../../../../base/domain/evidence/platform.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import type { IncidentReport } from '../../../incidents/status.ts';
import { describe } from '../../detect/platform/finding.ts';
import { type DatedFinding, isShared } from '../../detect/platform/platform-watch.ts';
import { rootCauses } from '../../detect/platform/rules.ts';

/** A finding that gets an Incident, with the findings that follow from it in the same place. */
export interface PlatformFault {
  readonly finding: DatedFinding;
  readonly effects: readonly DatedFinding[];
  /** The kind of a cause whose Incident is elsewhere. */
  readonly causeKind?: string | undefined;
}

const truncated = (text: string): string => text.slice(0, PLATFORM_LIMITS.text).toWellFormed();

/** Returns the namespace of a finding, or '' for an object that all namespaces share. */
const placeOf = (finding: DatedFinding): string =>
  isShared(finding) ? '' : finding.object.namespace;

/**
 * Groups findings under their root cause. The fault with the worst impact comes first.
 * @param isOpen returns whether a finding already has an Incident, which it then keeps
 */
export const faultsOf = (
  findings: readonly DatedFinding[],
  isOpen: (finding: DatedFinding) => boolean,
): readonly PlatformFault[] => {
  const roots = rootCauses(findings);
  const groups = Map.groupBy(findings, (each) => {
    const root = roots.get(each);
    // A finding joins its root cause only in the same place, and only if it has no Incident yet.
    return root && placeOf(root) === placeOf(each) && !isOpen(each) ? root : each;
  });
  return [...groups]
    .map(([finding, findingsOfFault]) => {
      const root = roots.get(finding);
      // A cause elsewhere is mentioned only if it is a shared object. Otherwise an object that refers to one of another
      // tenant would reveal the state of that object.
      return {
        finding,
        effects: findingsOfFault.filter((each) => each !== finding),
        causeKind: root && isShared(root) ? root.object.kind : undefined,
      };
    })
    .sort((a, b) => worstImpactFirst(a.finding.level, b.finding.level));
};

/** Lists each affected workload once. A victim from `before` that has recovered stays listed, as a former victim. */
const workloadsOf = (
  findings: readonly DatedFinding[],
  before: IncidentPlatform['workloads'] = [],
): IncidentPlatform['workloads'] => {
  const current = findings.flatMap(({ backends = [], victims = [] }) => [
    ...backends.map((ref) => ({ ...ref, role: 'Backend' as const })),
    ...victims.map(({ workload, isExplained }) => ({
      ...workload,
      role: isExplained ? ('Victim' as const) : ('PossibleVictim' as const),
    })),
  ]);
  const formerVictims = before
    .filter(({ role }) => role !== 'Backend')
    .map((each) => ({ ...each, role: 'FormerVictim' as const }));
  // The first row of each workload wins, so a current role comes before `FormerVictim`.
  return [...Map.groupBy([...current, ...formerVictims], ({ uid }) => uid).values()]
    .flatMap((rows) => rows.slice(0, 1))
    .map(({ kind, namespace, name, uid, role }) => ({ kind, namespace, name, uid, role }));
};

/** Joins the clauses that are not empty. */
const sentenceOf = (...clauses: readonly (string | null | undefined)[]): string =>
  truncated(clauses.filter(Boolean).join('; '));

/** Builds the status of a fault's Incident. It keeps the onset, the worst impact and the victims from `before`. */
export const reportOn = (
  { finding, effects, causeKind }: PlatformFault,
  before: IncidentPlatform | undefined,
): IncidentReport => {
  const { object, reason, doubt, commands = [], inspect = describe(object) } = finding;
  const findings = [finding, ...effects];
  const workloads = workloadsOf(findings, before?.workloads);
  const causeClause = causeKind && `the cause is a fault of a shared ${causeKind}`;
  const doubtClause = doubt && `not certain, because ${doubt}`;
  const message = sentenceOf(finding.message, doubtClause, causeClause);
  const fact = finding.parts?.fact ?? finding.message;
  const effectsClause =
    effects.length > 0
      ? `; it also breaks ${someOf(effects.map((each) => objectText(each.object)))}`
      : '';
  return {
    state: 'Open',
    reason: 'Detected',
    message,
    cause: { type: PLATFORM, summary: message },
    platform: {
      reason,
      since: before?.since ?? timeText(finding.sinceMs),
      impactLevel: worstLevel([
        ...findings.map(({ level }) => level),
        before?.impactLevel ?? 'None',
      ]),
      fact: sentenceOf(doubt ? `${fact} (not certain)` : fact, causeClause),
      ...(finding.parts && { example: truncated(finding.parts.quote) }),
      impact: truncated(finding.impact + effectsClause),
      advice: truncated(finding.fix),
      commands: [inspect, ...commands],
      victimCount: workloads.filter(({ role }) => role !== 'Backend').length,
      workloads: workloads.slice(0, PLATFORM_LIMITS.workloads),
    },
  };
};
