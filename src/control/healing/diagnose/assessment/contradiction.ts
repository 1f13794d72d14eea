// SPDX-License-Identifier: Apache-2.0
/**
 * The last step of pass.ts: looks for a clue that the cause does not explain. The texts then call the cause
 * suspected, and give both.
 *
 * The result is not a `doubt`, because plans and guards read that. A line in a log could then stop an automatic fix, or
 * release a restart that waits for the confirmed cause. No decision reads `contradiction`.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import { DIAGNOSIS_LIMITS, type IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import type { ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import {
  type ErrorClass,
  isCausedByChange,
  isShared,
} from '../../../../base/domain/diagnosis/fault.ts';
import { actionIdOf, phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import { isLeftOver } from '../../../incidents/text/diagnosis.ts';
import { isNearOnset, mustLastUntilMs } from '../causes/backends.ts';
import { describeError, leadsOf, mainErrorOf } from '../causes/leads.ts';
import { clientOf, declaredBackendsOf, livingPods } from '../causes/surroundings.ts';
import { isFading } from '../faults/problems.ts';
import type { Backend, Findings, Leads } from '../model.ts';
import { type AssessmentInput, suspectRows } from './assessment.ts';

type Cause = NonNullable<IncidentDiagnosis['cause']>;

/** A server logs these about itself. Neither a setting nor the code of its client is enough to cause them. */
const SERVER_FAULTS: readonly (ErrorClass | undefined)[] = [
  'NoSpace',
  'DamagedData',
  'OutOfMemory',
  'TooManyFiles',
  'ServerState',
];

/** A workload that has too much to do logs these, whatever its backends do. */
const SIGNS_OF_LOAD: readonly (ErrorClass | undefined)[] = [
  'Timeout',
  'ConnectionLost',
  'PoolExhausted',
  'TooManyConnections',
  'TooManyFiles',
  'OutOfMemory',
  'RateLimited',
  'Locked',
];

const isNew = ({ perMinute, continues, source }: ErrorClue): boolean =>
  continues && (perMinute.before === 0 || source === 'State');

/** Returns the newest fix that was meant for this very cause. A restart is meant for any. */
const lastFixFor = (
  { kind, workloadUid }: Cause,
  findings: Findings,
  actions: readonly HealingAction[],
): HealingAction | undefined =>
  actions.findLast((action) => {
    const { spec, metadata, status } = action;
    if (spec.workload.uid !== workloadUid || status?.actedAt === undefined) return false;
    if (spec.raisedLimit) return kind === 'Cpu' && spec.raisedLimit.type === 'Cpu';
    // An undo says nothing about a change that was made after it.
    const cameAfterSuspects = suspectRows(findings).every(
      ({ time = '' }) => time <= metadata.creationTimestamp,
    );
    const blamesChange = isCausedByChange(kind) || kind === 'Scaling';
    return blamesChange && isUndo(actionIdOf(action)) && cameAfterSuspects;
  });

/** A backend was without a Ready pod from about the onset, and the failures have not outlasted that. */
const restartedBackend = (
  { fault, client, around }: Leads,
  backends: readonly Backend[],
): string | undefined => {
  const untilMs = mustLastUntilMs(client, fault, around);
  const restarted = backends.find(({ server, restartedMs }) => {
    if (restartedMs === undefined || !isNearOnset(restartedMs, fault)) return false;
    const readySince = livingPods(around, server.uid).map((pod) => pod.readySinceMs ?? Infinity);
    // Replicas that are replaced one by one interrupt nothing.
    const downUntilMs = readySince.length > 1 ? Infinity : untilMs;
    return readySince.every((ms) => ms >= downUntilMs);
  });
  return (
    restarted &&
    `${restarted.server.name}, which ${client.name} depends on, restarted as the failures began`
  );
};

const failingBackend = (
  { errors, client }: Leads,
  backends: readonly Backend[],
): string | undefined => {
  const error = backends
    .flatMap(({ server }) => mainErrorOf(errors, server) ?? [])
    .find((each) => isNew(each) && SERVER_FAULTS.includes(each.classes[0]));
  return (
    error &&
    `${error.workload.name}, which ${client.name} depends on, has begun to log ${describeError(error)}`
  );
};

/** Load explains slow requests and their timeouts, but no other error, and none that singles out a server. */
const errorBesideLoad = ({ own, client }: Leads, { kind }: Cause): string | undefined => {
  if (!['Surge', 'Cpu'].includes(kind) || own === undefined || !isNew(own)) return undefined;
  const [errorClass] = own.classes;
  const isExplained = errorClass === undefined || SIGNS_OF_LOAD.includes(errorClass);
  const namesServer = kind === 'Surge' && (own.server ?? own.host) !== undefined;
  if (isExplained && !namesServer) return undefined;
  // A host is text from the log, so only a workload is named.
  const call = own.server ? ` in its calls to ${own.server.name}` : '';
  return `${client.name} has begun to log ${describeError(own)}${call}, which may not come from the load`;
};

const contradictionByClues = (
  cause: Cause,
  findings: Findings,
  { reportedCase: fault, around, update }: AssessmentInput,
): string | undefined => {
  const client = fault && clientOf(fault);
  if (!fault || client?.namespace !== update.incident.metadata.namespace) return undefined;
  // Pods that worked beside the failing ones had the same backends.
  if (fault.disturbance?.suspects[0].release?.isSideBySide) return undefined;
  const leads = leadsOf(fault, client, around, false);
  // What a suspect change has done to a backend is part of the cause.
  const changed = suspectRows(findings).map(({ name }) => name);
  const backends = declaredBackendsOf(around, client.uid).filter(
    ({ server }) => server.uid !== cause.workloadUid && !changed.includes(server.name),
  );
  const ofClient =
    cause.workloadUid === client.uid
      ? (restartedBackend(leads, backends) ?? errorBesideLoad(leads, cause))
      : undefined;
  return ofClient ?? failingBackend(leads, backends);
};

const contradictionOf = (
  diagnosis: IncidentDiagnosis,
  findings: Findings,
  input: AssessmentInput,
): string | undefined => {
  const { cause, check } = diagnosis;
  // What Kubernetes reports stays true, a mere place claims no reason, and a failing node explains any other clue.
  if (!cause || cause.fact || isLeftOver(cause.kind) || isShared(cause.kind)) return undefined;
  // The checks that follow leads have weighed these clues already.
  if (restsOnLead(check)) return undefined;
  const fix = lastFixFor(cause, findings, input.actions);
  if (fix && phaseOf(fix) === 'Succeeded') return undefined;
  if (fix?.status?.reason === 'Ineffective')
    return `${fix.spec.raisedLimit ? 'a higher limit' : 'undoing it'} did not end the failures`;
  // The clues end with the fault, which does not make the cause any surer.
  if (input.reportedCase === null || isFading(input.reportedCase.symptoms))
    return diagnosis.contradiction;
  return contradictionByClues(cause, findings, input);
};

/** Returns the reported cause with the `contradiction` of this pass, or without one. */
export const withContradiction = (
  diagnosis: IncidentDiagnosis,
  findings: Findings,
  input: AssessmentInput,
): IncidentDiagnosis => {
  const contradiction = contradictionOf(diagnosis, findings, input)?.slice(
    0,
    DIAGNOSIS_LIMITS.text,
  );
  if (contradiction === diagnosis.contradiction) return diagnosis;
  const { contradiction: _, ...rest } = diagnosis;
  return { ...rest, ...(contradiction && { contradiction }) };
};
