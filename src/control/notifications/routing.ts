// SPDX-License-Identifier: Apache-2.0
/** How severe a problem is, and which receivers hear of it. Pure. */
import { type AlertKind, SEVERITIES } from '../../api/incident.ts';
import { type ImpactLevel, isAtLeast } from '../../base/domain/diagnosis/impact-level.ts';
import type { Escalation } from './escalations.ts';
import type { Harm } from './harm.ts';

/** One of {@link SEVERITIES}. */
export type Severity = (typeof SEVERITIES)[number];

/** What a receiver subscribes to. A message must match every field that is set. */
export interface Routing {
  readonly namespaces?: readonly string[] | undefined;
  /** Kinds of problem, such as `MemoryLeak`. */
  readonly kinds?: readonly string[] | undefined;
  readonly types?: readonly AlertKind[] | undefined;
  /** For the receiver, an Incident that is escalated for another reason is only open. */
  readonly escalations?: readonly Escalation[] | undefined;
  readonly minSeverity?: Severity | undefined;
  readonly minImpact?: ImpactLevel | undefined;
  /** Whether it receives races. By default it does not: nothing that the on-call can do ends one. */
  readonly races?: boolean | undefined;
}

/** What routing knows of a problem. */
interface Routed {
  readonly namespace: string;
  readonly cause: string;
  readonly harm: Harm;
}

export const isMoreSevere = (a: Severity, b: Severity): boolean =>
  SEVERITIES.indexOf(a) > SEVERITIES.indexOf(b);

/** Returns the severity of a problem at a stage. */
export const severityOf = ({ cause, harm }: Routed, stage: AlertKind): Severity => {
  const { level, isUnattended, isKillExpected, isPagedElsewhere } = harm;
  // A race is a bug to fix in working hours: nothing that the on-call can do ends it.
  if (cause === 'Race') return 'info';
  if (isPagedElsewhere && stage === 'Found') return 'warning';
  if (level === 'Outage') return 'critical';
  if (stage === 'Escalated') return level === 'Failing' ? 'critical' : 'error';
  if (isKillExpected) return 'error';
  if (stage === 'Asked') return isAtLeast(level, 'Unknown') ? 'error' : 'warning';
  return level === 'Failing' && isUnattended ? 'error' : 'warning';
};

/** Returns whether a receiver may learn anything about a namespace. */
export const coversNamespace = ({ namespaces }: Routing, namespace: string): boolean =>
  namespaces?.includes(namespace) !== false;

/** Returns whether a receiver hears of a problem at a stage. */
export const isRouted = (routing: Routing, problem: Routed, stage: AlertKind): boolean => {
  const { namespace, cause, harm } = problem;
  const { kinds, types, minSeverity = 'info', races = kinds !== undefined } = routing;
  return (
    coversNamespace(routing, namespace) &&
    kinds?.includes(cause) !== false &&
    (races || cause !== 'Race') &&
    types?.includes(stage) !== false &&
    isAtLeast(harm.level, routing.minImpact ?? 'None') &&
    !isMoreSevere(minSeverity, severityOf(problem, stage))
  );
};
