// SPDX-License-Identifier: Apache-2.0
/** Answers "what changed before this?" for one diagnosis, from the change log. No I/O. */
import type { Incident, IncidentStatus } from '../../../api/incident.ts';
import type { IncidentChange } from '../../../api/incident-changes.ts';
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import { isRestartOnly } from '../../../base/domain/change.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import { usesOf } from '../../../kubernetes/objects/configuration.ts';
import { withSecrets, withSuspects } from './attribution.ts';
import type { Involved } from './fault.ts';
import { listed, rowOf, suspectRowOf } from './rows.ts';
import {
  BEFORE_MS,
  type Candidate,
  type Fault,
  type FaultTimes,
  latestMs,
  suspectsOf,
} from './suspects.ts';

/** How far back changes are listed, and how far back a suspect may be. */
const BACK_MS = { listed: 1_800_000, suspect: 86_400_000 } as const;
/** What is created together with a workload is part of its installation. */
const INSTALLED_MS = 10_000;
const MAX_SECRETS = 2;

type State = Pick<ClusterState, 'changes' | 'podsOf' | 'workloads'>;

export interface Explanation {
  readonly diagnosis: IncidentDiagnosis;
  readonly changes: readonly IncidentChange[];
  readonly unknown: readonly string[];
  /** The workloads at which a fix may be made. */
  readonly followed: readonly Involved[];
}

const candidatesOf = (
  state: State,
  involved: readonly Involved[],
  fault: FaultTimes,
): readonly Candidate[] =>
  involved.flatMap(({ workload, role }) => {
    const { createdAtMs = 0 } =
      state.workloads(workload.namespace).find(({ ref }) => ref.uid === workload.uid) ?? {};
    return state.changes
      .of(workload, fault.onsetMs - (role === 'cause' ? BACK_MS.suspect : BACK_MS.listed))
      .filter(({ atMs, earliestMs = atMs }) => earliestMs <= latestMs(fault))
      .filter(
        ({ kind, operation, atMs }) =>
          operation !== 'Created' ||
          kind === 'Quota' ||
          Math.abs(atMs - createdAtMs) > INSTALLED_MS,
      )
      .map((change) => ({ change, workload, role }));
  });

/** The rows of the recent changes to the workloads that take part in a fault. */
const recentRows = (
  candidates: readonly Candidate[],
  fault: FaultTimes,
): readonly IncidentChange[] =>
  candidates
    .filter(({ role }) => role !== 'other')
    .map((each) => rowOf(each, latestMs(fault)))
    .filter(
      ({ time = '', effectiveTime = time }) =>
        Date.parse(effectiveTime) >= fault.onsetMs - BACK_MS.listed,
    );

/** Finds the workload whose Secrets are worth a look. Those with a name like that of the server or of a login come first. */
const secretsToCheck = (state: State, involved: readonly Involved[], fault: Fault, server = '') => {
  const isServer = ['Database', 'Upstream', 'Silent'].includes(fault.kind);
  const rankOf = (name: string): number =>
    2 * Number(name.includes(server)) +
    Number(/cred|pass|auth|login|db|token/.test(name)) -
    Number(/tls|cert/.test(name));
  const [first] = involved
    .filter(({ role }) => (role === 'cause' ? !isServer : role === 'caller' && isServer))
    .flatMap(({ workload }) => {
      const names = usesOf(state.podsOf(workload.uid ?? '')).flatMap(({ kind, name }) =>
        kind === 'Secret' ? name : [],
      );
      const rows = [...new Set(names)]
        .sort((a, b) => rankOf(b) - rankOf(a))
        .slice(0, MAX_SECRETS)
        .map((name) => ({
          type: 'Secret',
          kind: 'Secret',
          name,
          fields: [],
          workload: workload.name,
        }));
      return rows.length === 0 ? [] : { workload, rows };
    });
  return first;
};

const TIMEOUT = /time(?:d[ _]?)?out|deadline[ _]?exceeded/i;

/**
 * One caller, whose lookups or packets may be lost, does not show that Ready pods are down if they answer the kubelet,
 * or if its calls only time out.
 */
const withPathInDoubt = (state: State, diagnosis: IncidentDiagnosis): IncidentDiagnosis => {
  const { cause, chain, doubt, evidence } = diagnosis;
  if (cause?.kind !== 'Silent' || doubt !== undefined) return diagnosis;
  const pods = state.podsOf(cause.workloadUid ?? '');
  const callers = chain.filter(({ through }) => through === cause.name);
  const isTimeout = evidence.some(({ text }) => TIMEOUT.test(text));
  const mayBeUp =
    pods.length > 0 && pods.every(({ facts, probes }) => facts.ready && (probes || isTimeout));
  return mayBeUp && callers.length <= 1
    ? {
        ...diagnosis,
        doubt:
          'its pods are Ready and only one caller fails, so DNS or the network could explain it too',
      }
    : diagnosis;
};

export const explanationOf = (
  state: State,
  diagnosis: IncidentDiagnosis,
  involved: readonly Involved[],
  fault: Fault,
): Explanation => {
  const candidates = candidatesOf(state, involved, fault);
  const suspects = suspectsOf(candidates, fault);
  const leading = suspects.map((each) => suspectRowOf(each, latestMs(fault)));
  const cause = involved.find(({ role }) => role === 'cause')?.workload;
  const template = candidates.findLast(
    ({ role, change }) => role === 'cause' && change.kind === 'Template',
  )?.change;
  // The analysis sees a release in the pods, also one from before this process started.
  const isUnlogged = cause !== undefined && fault.kind === 'Rollout' && template === undefined;
  if (isUnlogged)
    leading.unshift({
      type: 'Template',
      kind: cause.kind,
      name: cause.name,
      operation: 'Updated',
      fields: [],
      workload: cause.name,
      suspect: true,
    });
  const isRestarted =
    template !== undefined &&
    isRestartOnly(template) &&
    template.atMs >= fault.onsetMs - BEFORE_MS.usual;
  const secrets =
    fault.isLoginRefused || (isRestarted && leading.length === 0)
      ? secretsToCheck(state, involved, fault, diagnosis.cause?.name)
      : undefined;
  const unknown = involved
    .filter(({ role }) => role === 'cause' || role === 'caller')
    .flatMap(({ workload }) =>
      state.changes.unknown(workload, fault.onsetMs - BEFORE_MS.usual, fault.onsetMs),
    );
  return {
    diagnosis:
      secrets && leading.length === 0
        ? withSecrets(diagnosis, secrets.workload, secrets.rows, fault)
        : withPathInDoubt(state, withSuspects(diagnosis, isUnlogged ? [] : suspects, fault)),
    changes: listed([...leading, ...(secrets?.rows ?? [])], recentRows(candidates, fault)),
    followed: [
      ...involved.filter(({ role }) => role !== 'other'),
      ...suspects.flatMap(({ workload, role }) =>
        role === 'other' ? { workload, role: 'callee' as const } : [],
      ),
    ],
    unknown: [...new Set(unknown)].sort(),
  };
};

/** For the first report on a leak or a deadlock, which needs no diagnosis. Either builds up, so no change is a suspect. */
export const changesBefore = (
  state: State,
  { metadata, spec, status }: Incident,
): Pick<IncidentStatus, 'changes'> => {
  if (status !== undefined) return {};
  const onsetMs = Date.parse(spec.since ?? metadata.creationTimestamp);
  const times = { onsetMs, detectedMs: onsetMs };
  const workload = { ...spec.subject.workload, namespace: metadata.namespace };
  const changes = listed(
    [],
    recentRows(candidatesOf(state, [{ workload, role: 'cause' }], times), times),
  );
  return changes.length === 0 ? {} : { changes };
};
