// SPDX-License-Identifier: Apache-2.0
/**
 * The table that decides the cause of a fault. Its steps run in order, and in each step the first check that finds
 * something decides. A later step may say more than an earlier one. docs/reference/causes.md describes it. Pure.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import type { CauseCheck } from '../../../../base/domain/cause.ts';
import { BEFORE_MS, beganWithPods, cameWith } from '../../../../base/domain/changes/timing.ts';
import {
  type Disturbance,
  isRootOf,
  isSure,
  visibleIn,
} from '../../../../base/domain/disturbance.ts';
import { subjectKey } from '../../../../base/domain/evidence.ts';
import { isOfChange } from '../../../../base/domain/fault.ts';
import type { CauseVerdict } from '../../../../base/domain/release.ts';
import { concluded } from '../changes/concluded.ts';
import type { Weighing } from '../changes/weighing.ts';
import {
  type Checked,
  type Fault,
  type FaultCase,
  isOfFailures,
  namespaceOf,
} from '../faults/cases.ts';
import { hasOwnReason, outageCause, outagesIn } from '../faults/outages.ts';
import { deploysBefore } from './after-deploy.ts';
import { backendDown, backendRestarted } from './backends.ts';
import { backendBusy, frozen, newProcessHangs, probeTimesOut, statementsWait } from './hangs.ts';
import { type Leads, leadsOf, notKnown } from './leads.ts';
import {
  backendError,
  backendNotReady,
  backendRejects,
  backendSilent,
  maintenance,
  noSpace,
  ownError,
} from './logged.ts';
import {
  cpuLimit,
  type Measured,
  overload,
  podsMissing,
  proxyPassesOn,
  recreated,
  settingsUnread,
  volumeFull,
} from './measured.ts';
import { oneReplica } from './replicas.ts';
import { type Placements, withSharedPlaces } from './shared-places.ts';
import { type SlownessFacts, withSharedSlowness } from './shared-slowness.ts';
import {
  clientOf,
  isWithoutReason,
  onsetOf,
  type Surroundings,
  withFirst,
} from './surroundings.ts';

interface Weighed {
  readonly weighing?: Weighing | undefined;
  readonly verdict?: CauseVerdict | undefined;
}

const change = (found: Disturbance | null, { weighing }: Weighed): Disturbance | undefined =>
  (weighing?.conclusion.cause && concluded(found, weighing)) ?? undefined;

/** A release is the confirmed cause if, and only if, its verdict says so. */
const release = (found: Disturbance | null, facts: Weighed): Disturbance | undefined => {
  const { verdict, weighing } = facts;
  if (!found?.suspects[0].release || verdict === undefined) return undefined;
  const [{ kind, ownKind }] = found.suspects;
  if (verdict.verdict === 'Cause') return withFirst(found, { kind: 'Rollout' });
  if (kind !== 'Rollout') return undefined;
  // A restart explains no lack of memory.
  const isOfMemory = verdict.check === 'SameContainers' && weighing?.fault.isOutOfMemory;
  return (verdict.verdict === 'Cleared' || isOfMemory) && ownKind
    ? withFirst(found, { kind: ownKind })
    : { ...found, doubt: verdict.text };
};

type Step<Facts extends unknown[]> = Partial<
  Record<CauseCheck, (...facts: Facts) => Disturbance | undefined>
>;

const CHECKS = {
  // Up to `backends`, the result groups the symptoms and is what an action needs.
  identity: { Recreated: recreated },
  measured: {
    ProxyPassesOn: proxyPassesOn,
    VolumeFull: volumeFull,
    Overload: overload,
    CpuLimit: cpuLimit,
    PodsMissing: podsMissing,
  },
  unread: { SettingsUnread: settingsUnread },
  places: { SharedSlowness: withSharedSlowness, SharedPlace: withSharedPlaces },
  backends: { BackendDown: backendDown, BackendRestarted: backendRestarted },
  // The others run for each Incident. They can lead to a request or hold one back, but not to an automatic action.
  objects: { Outage: outageCause },
  changes: { Change: change, Release: release },
  leads: {
    NoSpace: noSpace,
    Frozen: frozen,
    OneReplica: oneReplica,
    StatementsWait: statementsWait,
    BackendError: backendError,
    BackendRejects: backendRejects,
    OwnError: ownError,
    BackendNotReady: backendNotReady,
    BackendBusy: backendBusy,
    BackendSilent: backendSilent,
    NewProcessHangs: newProcessHangs,
    ProbeTimesOut: probeTimesOut,
    Maintenance: maintenance,
    NotKnown: notKnown,
  },
} as const satisfies Record<string, Partial<Record<CauseCheck, unknown>>>;

const firstOf = <Facts extends unknown[]>(
  step: Step<Facts>,
  ...facts: Facts
): Checked | undefined => {
  for (const [check, find] of Object.entries(step)) {
    const found = find(...facts);
    if (found !== undefined) return { ...found, check: check as CauseCheck };
  }
  return undefined;
};

export const isOfBackend = (check = ''): boolean => check in CHECKS.backends;
export const isOfLead = (check = ''): boolean => check in CHECKS.leads && check !== 'NotKnown';

export const checkIdentity = (ranked: Disturbance, facts: Measured): Checked =>
  firstOf(CHECKS.identity, ranked, facts) ?? ranked;

export const checkMeasured = (ranked: Disturbance, facts: Measured): Checked => {
  const found = firstOf(CHECKS.measured, ranked, facts) ?? ranked;
  return firstOf(CHECKS.unread, found, facts) ?? found;
};

export const checkSlowness = (all: readonly Checked[], facts: SlownessFacts): readonly Checked[] =>
  CHECKS.places
    .SharedSlowness(all, facts)
    .map((each) => (all.includes(each) ? each : { ...each, check: 'SharedSlowness' }));

export const checkPlaces = (all: readonly Checked[], placements: Placements): readonly Checked[] =>
  CHECKS.places
    .SharedPlace(all, placements)
    .map((each) => (all.includes(each) ? each : { ...each, check: 'SharedPlace' }));

const joined = (host: Fault, client: Fault, found: Checked): Fault => ({
  disturbance: host.disturbance
    ? { ...host.disturbance, victims: [...host.disturbance.victims, ...found.victims] }
    : found,
  symptoms: [...host.symptoms, ...client.symptoms],
});

/** Joins the faults that a backend explains with that backend's own, or else with each other. */
export const checkBackends = (faults: readonly Fault[], around: Surroundings): readonly Fault[] => {
  const byNamespace = Map.groupBy(faults, namespaceOf);
  const all: Fault[] = [];
  const explained: (readonly [Fault, Checked])[] = [];
  for (const fault of faults) {
    const found = firstOf(CHECKS.backends, fault, {
      ...around,
      faults: byNamespace.get(namespaceOf(fault)) ?? [],
    });
    if (found) explained.push([fault, found]);
    else all.push(fault);
  }
  for (const [fault, found] of explained) {
    const uid = found.suspects[0].party.workload?.uid ?? '';
    const at = all.findIndex(
      ({ disturbance, symptoms }) =>
        symptoms.some((each) => subjectKey(each) === uid && isOfFailures(each)) ||
        (disturbance !== null && isOfBackend(disturbance.check) && isRootOf(disturbance, uid)),
    );
    const host = all[at];
    if (host) all[at] = joined(host, fault, found);
    else all.push({ ...fault, disturbance: found });
  }
  return all;
};

export const checkObjects = (namespace: string, found: FaultCase): FaultCase => {
  // The outage of a client says less than that of its backend.
  if (isOfBackend(found.disturbance?.check)) return found;
  const disturbance = firstOf(CHECKS.objects, found, namespace);
  const outage = outagesIn(namespace, found)[0]?.outage;
  return disturbance && outage ? { ...found, disturbance, outage } : found;
};

export interface IncidentFacts extends Weighed {
  /** Without it, no lead is followed. */
  readonly around?: Surroundings | undefined;
  readonly actions?: readonly HealingAction[];
}

/** The result of the table, as one namespace may see it. */
export interface Decision {
  readonly check: CauseCheck;
  readonly found: Disturbance | null;
  readonly release?: IncidentDiagnosis['release'];
  /** What was looked at, if the earlier steps left the reason open. */
  readonly leads?: Leads | undefined;
}

/** Returns the name of the one replica that a lead has singled out. */
export const podOfLead = ({ check, found, leads }: Decision): string | undefined => {
  const { party, podUid } = found?.suspects[0] ?? {};
  return isOfLead(check)
    ? leads?.around.state
        .podsOf(party?.workload?.uid ?? '')
        .find(({ facts }) => facts.uid === podUid)?.facts.name
    : undefined;
};

/** A change that did not come with the fault is suspected only for lack of anything better. */
const isReasonOpen = (fault: Fault, { weighing, verdict }: Weighed): boolean => {
  const { disturbance } = fault;
  if (fault.symptoms.every(({ outage }) => outage?.isUnexplained)) return true;
  if (hasOwnReason(fault)) return false;
  const isOnlyRestarted = weighing?.isOnlyRestarted || verdict?.check === 'SameContainers';
  if (isOnlyRestarted && !weighing?.conclusion.cause) return true;
  if (disturbance === null || isWithoutReason(disturbance.suspects[0].kind)) return true;
  if (disturbance.suspects[0].isSlightDelay && !isOfChange(disturbance.suspects[0].kind))
    return fault.symptoms.some(isOfFailures);
  return (
    isOfChange(disturbance.suspects[0].kind) &&
    !isSure(disturbance) &&
    verdict === undefined &&
    weighing !== undefined &&
    weighing.suspects.length > 0 &&
    weighing.suspects.every(
      (each) => !cameWith(each.change, weighing.fault) && !beganWithPods(each, weighing.fault),
    )
  );
};

/** After the onset. A page waits with its Incident, whereas a trial can wait for longer. */
const MAX_CPU_WAIT_MS = 90_000;

/** Returns whether requests hang, and only the next sample of CPU time can tell the workload from its backends. */
export const awaitsCpu = (fault: Fault, around: Surroundings): boolean => {
  const client = clientOf(fault);
  if (client === undefined || !isReasonOpen(fault, {})) return false;
  const leads = leadsOf(fault, client, around, false);
  const sinceMs = onsetOf(fault) - BEFORE_MS.exact;
  return (
    leads.awaitsCpu &&
    around.nowMs < onsetOf(fault) + MAX_CPU_WAIT_MS &&
    deploysBefore(fault, client, around).length === 0 &&
    leads.backends.length > 0 &&
    leads.backends.every(
      ({ state, changes }) => state === 'Ready' && changes.every(({ atMs }) => atMs < sinceMs),
    ) &&
    !isOfLead(firstOf(CHECKS.leads, leads)?.check)
  );
};

/** Runs the last two steps. @param observed the result of {@link checkObjects} */
export const decide = (namespace: string, observed: Fault, facts: IncidentFacts): Decision => {
  const { weighing, verdict, around, actions = [] } = facts;
  const visible = observed.disturbance && visibleIn(namespace, observed.disturbance);
  const seen: Checked | null =
    weighing && !weighing.conclusion.cause ? concluded(visible, weighing) : visible;
  const fault = {
    symptoms: observed.symptoms,
    disturbance: firstOf(CHECKS.changes, seen, facts) ?? seen,
  };
  const client = clientOf(fault);
  const wasTried = actions.some(
    ({ spec, status }) =>
      spec.workload.uid === client?.uid &&
      !spec.raisedLimit &&
      status?.trial?.verdict === 'NotBetter',
  );
  const leads =
    around && client?.namespace === namespace && isReasonOpen(fault, facts)
      ? leadsOf(fault, client, around, wasTried)
      : undefined;
  const found = (leads && firstOf(CHECKS.leads, leads)) ?? fault.disturbance;
  const template = found?.suspects[0].release?.template;
  return {
    check: found === null ? 'NotKnown' : (found.check ?? 'Telemetry'),
    found,
    leads,
    ...(template !== undefined &&
      verdict && { release: { template, verdict: verdict.verdict, check: verdict.check } }),
  };
};
