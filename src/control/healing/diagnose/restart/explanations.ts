// SPDX-License-Identifier: Apache-2.0
/**
 * What else explains a fault that new pods might cure. An explanation that is observed rules the trial out while it is.
 * One that is only likely delays it, until it has had the time to show or to be fixed. Pure.
 */

import {
  FAILS_ALL,
  FAILS_ALONE,
  isByRequests,
  NOT_BY_POD,
} from '../../../../base/domain/actions/trial.ts';
import { type RestartCheck, restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange, isShared } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  isRefusedToCallers,
  isReportedByCallers,
  outlastedMs,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { cluesAt } from '../causes/leads.ts';
import { isStore } from '../causes/surroundings.ts';
import { RESOURCES } from '../limits/resources.ts';
import { holdsData } from './backends.ts';
import { failsBeyondOnePod, namedPodUid } from './named-pod.ts';
import {
  DOUBT_MS,
  followsOutage,
  hasError,
  type Input,
  mayBeRecovering,
  type Server,
  simultaneousIncidents,
} from './neighbors.ts';
import { errorOf, hasNewProcessFailed } from './new-process.ts';
import type { TrialProposal, TrialSubject } from './trial-context.ts';

/** What points to the state of a workload's pods. */
export interface RestartLead {
  readonly subject: TrialSubject;
  readonly proposal: TrialProposal;
  /** Present if nothing but failed connections to this server does. */
  readonly unreached?: Server | undefined;
  /** For a backend: whether the diagnosis names it. Otherwise it is only next in line. */
  readonly isNamed?: boolean;
}

/** The time that its author gets to undo a mistake. */
const REPAIR_MS = 600_000;

/** Below this probability, the first suspect is only where the fault shows most. */
const UNLIKELY = 0.4;

/** Shares of failed requests. */
const FEW_ERRORS = 0.1;
const MOST_REQUESTS = 0.5;

const FAILS_CALLERS = ['Crash', 'Database', 'Unavailable', 'Upstream'];

const isConfirmed = ({ disturbance }: Input): boolean =>
  disturbance !== null && isSure(disturbance);

const isSilent = ({ disturbance }: Input): boolean => disturbance?.suspects[0].kind === 'Silent';

const isUnobserved = ({ symptoms, workload }: Input): boolean =>
  symptoms.every((each) => subjectKey(each) !== workload.ref.uid);

const answersOnlyProbes = (input: Input): boolean =>
  isSilent(input) && input.state.podsOf(input.workload.ref.uid).every(({ probes }) => probes);

const failsLessThan = (share: number, { proposal }: RestartLead): boolean =>
  (proposal.evidence.measures['errorShare'] ?? 1) < share;

const coincides = (input: Input): boolean => simultaneousIncidents(input).length > 0;

export const isCausedByEnvironment = (kind: string | undefined): boolean =>
  isShared(kind) || kind === 'Surge';

/** As such a fault ends, its symptom outlasts the measurement that has explained it. */
export const isExplainedByLimit = ({ shortage, history, workload, onsetMs }: Input): boolean =>
  shortage !== undefined ||
  history.some(
    ({ workloadUid, trial, actedAtMs }) =>
      workloadUid === workload.ref.uid &&
      (actedAtMs ?? 0) >= onsetMs &&
      Object.values(RESOURCES).some(({ type }) => type === trial?.suspicion),
  );

const downSinceMs = (input: Input, { measure, evidence }: TrialProposal): UnixMs =>
  measure === 'Survival' ? input.onsetMs : beganAtMs(evidence);

type Test = (input: Input, lead: RestartLead) => boolean;

const any: Test = () => true;
const byRequests: Test = (_, { proposal }) => isByRequests(proposal);
const unreached: Test = (_, lead) => lead.unreached !== undefined;
/** No error points to a password, an address or a connection that the workload has kept. */
const plain: Test = (_, { proposal }) => ['Failing', 'OwnError'].includes(proposal.suspicion ?? '');

const ofBackend: Test = (_, { proposal }) => proposal.client !== undefined;

/** One log is not enough to withhold a restart. The server must say the same, or a new process must have failed alike. */
const isOutsideOfPods: Test = (input) => {
  const { decision, state } = input;
  const { errorClass, party } = decision?.fault?.suspects[0] ?? {};
  const { own, client } = decision?.leads ?? {};
  if (!errorClass || !errorHas(errorClass, 'isOutsideOfPods')) return false;
  // A new pod gets new local files, and may reach another member of a database.
  if (party?.workload?.uid === client?.uid)
    return decision?.check === 'NoSpace' && own?.survivesRestart === true;
  // A proxy forgets what it was told at run time.
  const place = input.subjectOf(party?.workload?.uid);
  if (place && !holdsData(input, place) && errorClass !== 'NoSpace') return false;
  const isOnlyMember = state.podsOf(party?.workload?.uid ?? '').length === 1;
  return own?.survivesRestart === true || (decision?.check !== 'BackendRejects' && isOnlyMember);
};

/** Pods without a readiness probe fail requests while they start, and the kubelet's own restart may have been the fix. */
const isStarting: Test = (_, { subject, proposal: { evidence } }) =>
  Boolean(evidence.symptom?.failingMs) &&
  subject.pods
    .flatMap(({ createdAtMs, containers }) => [
      createdAtMs,
      ...containers.flatMap(({ startedAtMs, restartCount }) =>
        restartCount > 0 ? (startedAtMs ?? []) : [],
      ),
    ])
    .some((ms) => ms > outlastedMs([evidence]));

/** Only its own spans can show that a workload does not pass on the fault of another. */
const hasFailingCallee: Test = (input) =>
  (!isConfirmed(input) || isSilent(input)) &&
  simultaneousIncidents(input)
    .flatMap(({ status }) =>
      restsOnLead(status?.diagnosis?.check) && status?.diagnosis?.doubt
        ? []
        : (status?.diagnosis?.cause?.kind ?? []),
    )
    .some(
      (kind) =>
        isCausedByChange(kind) || isCausedByEnvironment(kind) || FAILS_CALLERS.includes(kind),
    );

/** What is left where no log points to the process: the patterns after which a restart seldom helps. */
const lacksLead: Test = (input, lead) => {
  const { disturbance, decision, symptoms, pods } = input;
  const place = decision?.fault?.suspects[0].party.workload;
  const blamesOwnProcess =
    restsOnLead(decision?.check) &&
    decision?.check !== 'NoSpace' &&
    place?.uid === lead.subject.workload.ref.uid;
  if (
    blamesOwnProcess ||
    decision?.leads?.own?.classes.some((each) => errorHas(each, 'mayComeFromClientState'))
  )
    return false;
  const { probability = 1, kind, podUid } = disturbance?.suspects[0] ?? {};
  const mayNotBeReached = disturbance === null && symptoms.every(isRefusedToCallers);
  // Replicas that still serve most requests fail for some input or callee.
  const failsSome =
    !isSilent(input) &&
    !podUid &&
    !(FAILS_ALONE in lead.proposal.evidence.measures) &&
    pods.length > 1 &&
    failsLessThan(MOST_REQUESTS, lead);
  // A new pod gets the same volume, and may not even start if that is full.
  const mayBeFull =
    kind === 'Code' && pods.some(({ writableVolume }) => writableVolume !== undefined);
  return (
    mayNotBeReached || probability < UNLIKELY || (!isConfirmed(input) && (failsSome || mayBeFull))
  );
};

/** Pods are sampled at different times, so the first to show no CPU time need not be the only one. */
const mayFindMoreFrozen: Test = ({ decision, onsetMs, nowMs }, { subject, proposal }) => {
  const { ref } = subject.workload;
  if (decision?.check !== 'Frozen' || namedPodUid(decision, ref) === undefined) return false;
  return (
    failsBeyondOnePod(proposal.evidence, subject.pods.length) &&
    nowMs < onsetMs + 3 * DOUBT_MS &&
    cluesAt(decision.leads?.clues ?? [], 'Cpu', ref).some(
      ({ seenMs }) => seenMs < onsetMs + DOUBT_MS,
    )
  );
};

const isInvestigating: Test = (input, lead) => {
  const { leads, check } = input.decision ?? {};
  if (leads === undefined) return false;
  return (
    leads.around.investigationOf(leads.client.uid).isPending ||
    (leads.awaitsCpu && !restsOnLead(check)) ||
    mayFindMoreFrozen(input, lead)
  );
};

/** Its restart would begin the recovery again, and a new pod of its client has no other member to turn to. */
const isStoreRecovering: Test = (input, lead) => {
  const { leads } = input.decision ?? {};
  const errors = (leads?.errors ?? []).filter(({ classes }) => classes.includes('ServerState'));
  if (ofBackend(input, lead)) return holdsData(input, lead.subject) && errors.length > 0;
  return errors.some(
    ({ workload, continues }) =>
      continues &&
      workload.uid !== lead.subject.workload.ref.uid &&
      leads !== undefined &&
      isStore(leads.around, workload) &&
      input.state.podsOf(workload.uid).length === 1,
  );
};

/** The share of failures fits some replicas that fail while others work, and the first pod would be a guess. */
const mayStopWorkingPod: Test = (input, lead) => {
  const { subject, proposal } = lead;
  const { evidence, pod } = proposal;
  const { rollout } = subject.workload;
  const canSurge =
    rollout !== null && rollout.strategy !== 'Recreate' && !/^0+%?$/.test(rollout.maxSurge);
  return (
    !canSurge &&
    subject.pods.length > 1 &&
    (isReportedByCallers(evidence) || NOT_BY_POD in evidence.measures) &&
    failsLessThan(FAILS_ALL, lead) &&
    !errorOf(input, subject)?.pods.some(({ uid }) => uid === pod.uid)
  );
};

/** For how long after the onset each keeps a trial back, which trials, and whether it applies. The first is reported. */
const CHECKS = {
  Investigating: [Infinity, any, isInvestigating],
  OutsideOfPods: [Infinity, any, isOutsideOfPods],
  StoreRecovering: [Infinity, any, isStoreRecovering],
  NewProcessFails: [
    Infinity,
    (input, lead) => !ofBackend(input, lead) && lead.proposal.suspicion !== 'OneReplica',
    (input, { subject }) => hasNewProcessFailed(input, subject),
  ],
  DependencyDown: [
    Infinity,
    any,
    (input, { subject, proposal }) => followsOutage(input, subject, downSinceMs(input, proposal)),
  ],
  // They may be the first timeouts behind a slow dependency, and a trial could hardly tell them from chance.
  FewErrors: [
    REPAIR_MS,
    byRequests,
    (input, lead) => !isConfirmed(input) && failsLessThan(FEW_ERRORS, lead),
  ],
  Recovering: [
    Infinity,
    byRequests,
    (input, { subject, proposal }) => mayBeRecovering(input, subject, proposal.evidence),
  ],
  Starting: [Infinity, byRequests, isStarting],
  WhichReplica: [Infinity, plain, mayStopWorkingPod],
  SharedFault: [
    Infinity,
    (input, lead) => unreached(input, lead) || (plain(input, lead) && isUnobserved(input)),
    coincides,
  ],
  // An address that was given up does not respond. A host that refuses is there, and its database is not running.
  ServerStopped: [
    REPAIR_MS,
    unreached,
    (input, lead) => lead.unreached === 'Outside' && hasError(input, 'StoppedListening'),
  ],
  ServerMayBeDown: [2 * DOUBT_MS, unreached, (_, lead) => lead.unreached !== 'Ready'],
  BusyDatabase: [Infinity, plain, (input) => isUnobserved(input) && input.pods.some(whyStateful)],
  WrongAddress: [
    Infinity,
    plain,
    (input) => answersOnlyProbes(input) && input.symptoms.some(isRefusedToCallers),
  ],
  OtherCause: [Infinity, plain, (input) => !isConfirmed(input) && input.isShownAsVictim],
  FailingCallee: [Infinity, plain, hasFailingCallee],
  RecentEdit: [
    REPAIR_MS,
    (input, lead) => plain(input, lead) || lead.isNamed === false,
    (input) => !isConfirmed(input) && input.followsEdit && !restsOnLead(input.decision?.check),
  ],
  SharedInput: [
    REPAIR_MS,
    plain,
    (input) => input.pods.length > 1 && hasError(input, 'ProgramBug'),
  ],
  NoLead: [REPAIR_MS, plain, lacksLead],
  TooEarly: [
    DOUBT_MS,
    any,
    (input, lead) =>
      unreached(input, lead) ||
      ofBackend(input, lead) ||
      (plain(input, lead) &&
        (!isConfirmed(input) || isUnobserved(input) || answersOnlyProbes(input))),
  ],
} as const satisfies Partial<
  Record<RestartCheck, readonly [forMs: number, isFor: Test, applies: Test]>
>;

export const objectionTo = (input: Input, lead: RestartLead): RestartCheck | undefined =>
  (Object.keys(CHECKS) as (keyof typeof CHECKS)[]).find((name) => {
    const [forMs, isFor, applies]: readonly [number, Test, Test] = CHECKS[name];
    return input.nowMs - input.onsetMs < forMs && isFor(input, lead) && applies(input, lead);
  });
