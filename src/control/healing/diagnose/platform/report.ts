// SPDX-License-Identifier: Apache-2.0
/** Decides which findings get an Incident, and what that says. Pure. */
import { type IncidentPlatform, PLATFORM_LIMITS } from '../../../../api/platform-incident.ts';
import { worstImpactFirst, worstLevel } from '../../../../base/domain/diagnosis/impact-level.ts';
import { objectText, PLATFORM, someOf } from '../../../../base/domain/evidence/platform.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import type { IncidentReport } from '../../../incidents/status.ts';
import { describe } from '../../detect/platform/finding.ts';
import { type DatedFinding, isShared } from '../../detect/platform/platform-watch.ts';
import { rootCauses } from '../../detect/platform/rules.ts';

/** A finding, and those that follow from it in the same place. */
export interface PlatformFault {
  readonly finding: DatedFinding;
  readonly effects: readonly DatedFinding[];
  /** The kind of a cause whose Incident is elsewhere. */
  readonly causeKind?: string | undefined;
}

const cut = (text: string): string => text.slice(0, PLATFORM_LIMITS.text).toWellFormed();
const placeOf = (finding: DatedFinding): string =>
  isShared(finding) ? '' : finding.object.namespace;

/** The worst first. @param isOpen a finding keeps the Incident that it has */
export const faultsOf = (
  findings: readonly DatedFinding[],
  isOpen: (finding: DatedFinding) => boolean,
): readonly PlatformFault[] => {
  const roots = rootCauses(findings);
  const groups = Map.groupBy(findings, (each) => {
    const root = roots.get(each);
    return root && placeOf(root) === placeOf(each) && !isOpen(each) ? root : each;
  });
  return [...groups]
    .map(([finding, same]) => {
      const root = roots.get(finding);
      // A reference must not reveal the state of another tenant's object.
      return {
        finding,
        effects: same.filter((each) => each !== finding),
        causeKind: root && isShared(root) ? root.object.kind : undefined,
      };
    })
    .sort((a, b) => worstImpactFirst(a.finding.level, b.finding.level));
};

const workloadsOf = (
  all: readonly DatedFinding[],
  before: IncidentPlatform['workloads'] = [],
): IncidentPlatform['workloads'] => {
  const rows = all.flatMap(({ backends = [], victims = [] }) => [
    ...backends.map((ref) => ({ ...ref, role: 'Backend' as const })),
    ...victims.map(({ workload, isExplained }) => ({
      ...workload,
      role: isExplained ? ('Victim' as const) : ('PossibleVictim' as const),
    })),
  ]);
  const former = before.flatMap((each) =>
    each.role === 'Backend' ? [] : { ...each, role: 'FormerVictim' as const },
  );
  return [...Map.groupBy([...rows, ...former], ({ uid }) => uid).values()]
    .flatMap((same) => same.slice(0, 1))
    .map(({ kind, namespace, name, uid, role }) => ({ kind, namespace, name, uid, role }));
};

export const reportOn = (
  { finding, effects, causeKind }: PlatformFault,
  before: IncidentPlatform | undefined,
): IncidentReport => {
  const { object, reason, doubt, commands = [], inspect = describe(object) } = finding;
  const all = [finding, ...effects];
  const workloads = workloadsOf(all, before?.workloads);
  const shared = causeKind && `the cause is a fault of a shared ${causeKind}`;
  const message = cut(
    [finding.message, doubt && `not certain, because ${doubt}`, shared].filter(Boolean).join('; '),
  );
  const others =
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
      impactLevel: worstLevel([...all.map(({ level }) => level), before?.impactLevel ?? 'None']),
      fact: cut(
        [`${finding.parts?.fact ?? finding.message}${doubt ? ' (not certain)' : ''}`, shared]
          .filter(Boolean)
          .join('; '),
      ),
      ...(finding.parts && { example: cut(finding.parts.quote) }),
      impact: cut(finding.impact + others),
      advice: cut(finding.fix),
      commands: [inspect, ...commands],
      victimCount: workloads.filter(({ role }) => role !== 'Backend').length,
      workloads: workloads.slice(0, PLATFORM_LIMITS.workloads),
    },
  };
};
