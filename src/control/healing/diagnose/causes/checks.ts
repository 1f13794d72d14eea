// SPDX-License-Identifier: Apache-2.0
/**
 * The table of the checks that decide a cause, and one function for each step of the table. pass.ts calls these
 * functions in order. A check takes a fault and returns it with a better first suspect, or `undefined` if the check
 * does not apply. Within a step, the first check that applies wins. `CAUSE_CHECKS` in base/domain/diagnosis/cause.ts
 * describes each check in a sentence.
 */

import {
  type BackendCheck,
  blamesBackend,
  type CauseCheck,
  type LeadCheck,
  restsOnLead,
} from '../../../../base/domain/diagnosis/cause.ts';
import { BEFORE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { type Disturbance, isRootOf } from '../../../../base/domain/diagnosis/disturbance.ts';
import { subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { blameChange } from '../changes/concluded.ts';
import { detectsFailures, namespaceOf } from '../faults/cases.ts';
import { outageCause, outagesIn } from '../faults/outages.ts';
import type { Backend, Fault, IncidentCase, Leads, RankedFault, Surroundings } from '../model.ts';
import { deploysBefore } from './after-deploy.ts';
import { backendDown, backendRestarted } from './backends.ts';
import {
  backendBusy,
  frozen,
  newProcessHangs,
  probeTimesOut,
  replicasHang,
  statementsWait,
} from './hangs.ts';
import { leadsOf, notKnown } from './leads.ts';
import {
  backendError,
  backendNotReady,
  backendRejects,
  backendSilent,
  maintenance,
  noSpace,
  outsideService,
  ownError,
  staleState,
} from './logged.ts';
import {
  cpuLimit,
  type MeasuredInput,
  overload,
  podsMissing,
  proxyPassesOn,
  recreated,
  settingsUnread,
  volumeFull,
} from './measured.ts';
import { type DecisionFacts, isReasonOpen } from './open-reason.ts';
import type { PlacedFaults } from './placement-reader.ts';
import { queueStalled } from './queues.ts';
import { oneReplica } from './replicas.ts';
import { withSharedPlaces } from './shared-places.ts';
import { type SlownessFacts, withSharedSlowness } from './shared-slowness.ts';
import { clientOf, onsetOf, withFirst } from './surroundings.ts';
import { workerStalled } from './workers.ts';

const change = (fault: Disturbance | null, { weighing }: DecisionFacts): Disturbance | undefined =>
  weighing && blameChange(fault, weighing);

/**
 * Applies the verdict on a suspected release. `Cause` blames the release. A release that is ruled out gives way to the
 * kind of fault that the workload shows by itself, if that is known. Otherwise the verdict becomes a doubt.
 */
const release = (
  fault: Disturbance | null,
  { verdict, weighing }: DecisionFacts,
): Disturbance | undefined => {
  if (!fault?.suspects[0].release || verdict === undefined) return undefined;
  const [{ kind, ownKind }] = fault.suspects;
  if (verdict.verdict === 'Cause') return withFirst(fault, { kind: 'Rollout' });
  if (kind !== 'Rollout') return undefined;
  // `SameContainers` means that the rollout only restarted the pods. That cannot be why all of them run out of memory.
  const ranOutOfMemory = verdict.check === 'SameContainers' && weighing?.fault.isOutOfMemory;
  const isRuledOut = verdict.verdict === 'Cleared' || ranOutOfMemory;
  if (isRuledOut && ownKind) return withFirst(fault, { kind: ownKind });
  return { ...fault, doubt: verdict.text };
};

const CHECKS = {
  // These steps run before the faults get their Incidents. The actionable cause comes from them.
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
  backends: {
    BackendDown: backendDown,
    BackendRestarted: backendRestarted,
  } satisfies Record<BackendCheck, unknown>,

  // These steps run for each Incident, and complete the reported cause.
  objects: { Outage: outageCause },
  changes: { Change: change, Release: release },
  // The first check that applies wins, so the more specific evidence comes first. For example, a full volume also makes
  // a backend log errors, and a frozen backend also makes its client's calls time out. `NotKnown` names no cause, and
  // comes last.
  leads: {
    NoSpace: noSpace,
    QueueStalled: queueStalled,
    Frozen: frozen,
    WorkerStalled: workerStalled,
    OneReplica: oneReplica,
    StatementsWait: statementsWait,
    BackendError: backendError,
    BackendRejects: backendRejects,
    OwnError: ownError,
    BackendNotReady: backendNotReady,
    BackendBusy: backendBusy,
    BackendSilent: backendSilent,
    OutsideService: outsideService,
    NewProcessHangs: newProcessHangs,
    ReplicasHang: replicasHang,
    ProbeTimesOut: probeTimesOut,
    StaleState: staleState,
    Maintenance: maintenance,
    NotKnown: notKnown,
  } satisfies Record<LeadCheck | 'NotKnown', unknown>,
} as const satisfies Record<string, Partial<Record<CauseCheck, unknown>>>;

/** Runs the checks of one step, and returns the first result with the name of its check. */
const firstResult = <Facts extends unknown[]>(
  step: Partial<Record<CauseCheck, (...facts: Facts) => Disturbance | undefined>>,
  ...facts: Facts
): RankedFault | undefined => {
  for (const [name, check] of Object.entries(step)) {
    const result = check(...facts);
    if (result !== undefined) return { ...result, check: name as CauseCheck };
  }
  return undefined;
};

export const checkIdentity = (fault: RankedFault, facts: MeasuredInput): RankedFault =>
  firstResult(CHECKS.identity, fault, facts) ?? fault;

/** `unread` is a step of its own, because its doubt also applies to the result of a check in `measured`. */
export const checkMeasured = (fault: RankedFault, facts: MeasuredInput): RankedFault => {
  const measured = firstResult(CHECKS.measured, fault, facts) ?? fault;
  return firstResult(CHECKS.unread, measured, facts) ?? measured;
};

/** The checks of places merge faults, so they return a whole list. This names the check in each fault that is new. */
const nameNewFaults = (
  check: CauseCheck,
  before: readonly RankedFault[],
  after: readonly RankedFault[],
): readonly RankedFault[] =>
  after.map((each) => (before.includes(each) ? each : { ...each, check }));

export const checkSlowness = (
  faults: readonly RankedFault[],
  facts: SlownessFacts,
): readonly RankedFault[] =>
  nameNewFaults('SharedSlowness', faults, CHECKS.places.SharedSlowness(faults, facts));

/** Merges the faults that share a node or a zone. The other faults keep their order in `ranked`, and come first. */
export const checkPlaces = (
  ranked: readonly RankedFault[],
  byNamespace: readonly PlacedFaults[],
): readonly RankedFault[] => {
  const checked = new Set(
    byNamespace.flatMap(({ faults, placements }) =>
      nameNewFaults('SharedPlace', faults, CHECKS.places.SharedPlace(faults, placements)),
    ),
  );
  const unchanged = ranked.filter((each) => checked.has(each));
  return [...new Set([...unchanged, ...checked])];
};

/** Returns whether the backend has failures of its own in a fault, or is already blamed for it. */
const isFaultOfBackend = ({ disturbance, symptoms }: Fault, backendUid: string): boolean => {
  if (symptoms.some((each) => subjectKey(each) === backendUid && detectsFailures(each)))
    return true;
  return (
    disturbance !== null && blamesBackend(disturbance.check) && isRootOf(disturbance, backendUid)
  );
};

/** Adds a client's fault to that of its backend. The backend keeps its own suspects, if it has any. */
const addClient = (backend: Fault, client: Fault, blame: RankedFault): Fault => ({
  disturbance: backend.disturbance
    ? { ...backend.disturbance, victims: [...backend.disturbance.victims, ...blame.victims] }
    : blame,
  symptoms: [...backend.symptoms, ...client.symptoms],
});

/** Joins the faults that a backend explains with that backend's own, or else with each other. */
export const checkBackends = (faults: readonly Fault[], around: Surroundings): readonly Fault[] => {
  const byNamespace = Map.groupBy(faults, namespaceOf);
  const joined: Fault[] = [];
  const explained: { readonly client: Fault; readonly blame: RankedFault }[] = [];
  for (const fault of faults) {
    const facts = { ...around, faults: byNamespace.get(namespaceOf(fault)) ?? [] };
    const blame = firstResult(CHECKS.backends, fault, facts);
    if (blame) explained.push({ client: fault, blame });
    else joined.push(fault);
  }
  // This needs a second loop, because the backend's own fault may come after that of its client.
  for (const { client, blame } of explained) {
    const backendUid = blame.suspects[0].party.workload?.uid ?? '';
    const index = joined.findIndex((each) => isFaultOfBackend(each, backendUid));
    // `undefined` if the index is -1. The client's fault then becomes the backend's, which further clients can join.
    const backend = joined[index];
    if (backend) joined[index] = addClient(backend, client, blame);
    else joined.push({ ...client, disturbance: blame });
  }
  return joined;
};

/** Makes an outage that Kubernetes reports the cause, unless a backend is already blamed for the fault. */
export const checkObjects = (namespace: string, incidentCase: IncidentCase): IncidentCase => {
  // The outage of a client says less than that of its backend.
  if (blamesBackend(incidentCase.disturbance?.check)) return incidentCase;
  const disturbance = firstResult(CHECKS.objects, incidentCase, namespace);
  const outage = outagesIn(namespace, incidentCase)[0]?.outage;
  return disturbance && outage ? { ...incidentCase, disturbance, outage } : incidentCase;
};

export const checkChanges = (fault: RankedFault | null, facts: DecisionFacts): RankedFault | null =>
  firstResult(CHECKS.changes, fault, facts) ?? fault;

export const checkLeads = (leads: Leads): RankedFault | null =>
  firstResult(CHECKS.leads, leads) ?? leads.fault.disturbance;

/**
 * How long after the onset an Incident may wait for a sample of CPU time. The notification waits too, so this is
 * short.
 */
const MAX_CPU_WAIT_MS = 90_000;

/** Returns whether requests hang, and only the next sample of CPU time can tell the workload from its backends. */
export const awaitsCpu = (fault: Fault, around: Surroundings): boolean => {
  const client = clientOf(fault);
  if (client === undefined || !isReasonOpen(fault, {})) return false;
  const leads = leadsOf(fault, client, around, false);
  const onsetMs = onsetOf(fault);
  if (!leads.awaitsCpu || around.nowMs >= onsetMs + MAX_CPU_WAIT_MS) return false;
  // A deploy, a backend that is not healthy, or another lead already gives a cause to report, so each ends the wait.
  if (deploysBefore(fault, client, around).length > 0) return false;
  const looksHealthy = ({ state, changes }: Backend): boolean =>
    state === 'Ready' && changes.every(({ atMs }) => atMs < onsetMs - BEFORE_MS.exact);
  if (leads.backends.length === 0 || !leads.backends.every(looksHealthy)) return false;
  return !restsOnLead(firstResult(CHECKS.leads, leads)?.check);
};
