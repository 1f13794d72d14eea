// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a higher limit has helped. A resize in place is judged as a trial. A new template has no trial pod,
 * so all its pods have to survive.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { collectionOf } from '../../../../base/domain/cluster/workload-kinds.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import { phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import { observedPods } from '../../../../kubernetes/objects/ownership.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { listAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { CORE } from '../../diagnose/limits/target.ts';
import type { Action, VerifyInput, VerifyResult } from '../../execute/action.ts';
import { settleRollout } from '../../execute/shared/rollout/progress.ts';
import { checkSymptom, unlessSuperseded } from '../../execute/shared/symptom-check.ts';
import { endedAs } from '../../execute/shared/verdict.ts';
import { asTrial } from '../../execute/trial/trial.ts';
import { inPlace } from './in-place.ts';

export const trial = asTrial(inPlace);

const isInPlace = ({ spec }: HealingAction): boolean => spec.intents[0]?.verb === 'resize';

/** The pods of the new template. `trial.revision` is the hash of the template before the change. */
const newPods = ({ spec }: HealingAction, pods: readonly ObservedPod[]) =>
  pods.filter(
    ({ facts: { uid, deleting, templateHash } }) =>
      !deleting && !spec.peersBefore.includes(uid) && templateHash !== spec.trial?.revision,
  );

/** Returns the failure if a pod of the new template was OOM-killed too. */
const killedAgain = (record: HealingAction, pods: readonly ObservedPod[]) => {
  const { target, raisedLimit, trial: trialSpec } = record.spec;
  const pod = newPods(record, pods).find(({ facts }) =>
    facts.containers.some(
      ({ name, lastTermination }) =>
        name === target.container && lastTermination?.reason === 'OOMKilled',
    ),
  );
  if (pod === undefined) return undefined;
  // `minSeconds` is how long a pod must survive for the trial to pass. If the pod lasted that long before this kill,
  // the new limit does delay the kills. It then stays, because the old one would make the outage worse.
  const ranMs = pod.oomRunsMs?.[target.container] ?? 0;
  const undoes = ranMs < 1_000 * (trialSpec?.minSeconds ?? 0);
  const result = undoes ? 'is not what it lacks' : 'only delays that; it stays in the template';
  const message = `pod ${pod.facts.name} was OOM-killed with the new template, so a limit of ${raisedLimit?.proposed} ${result}`;
  return { ...endedAs('Same', message), undoes };
};

export const settle: Action['settle'] = (input) => {
  const { record, pods } = input;
  if (isInPlace(record)) return trial.settle(input);
  // During an undo, `settled` would cancel it, whereas `waiting` lets the executor send its next write.
  if (phaseOf(record) === 'Undoing') return { kind: 'waiting', what: 'it is being set back' };
  // After an OOM kill the rollout may never end, so the verification starts at once and reports the failure.
  return killedAgain(record, pods) ? { kind: 'settled' } : settleRollout(input);
};

/**
 * Verifies a changed template. It first requests the workload, and then the pods that have the labels of its template;
 * the executor calls it again with each response. An OOM kill fails it at once, and any other result waits until the
 * pods have been watched for long enough.
 */
const verifyTemplate = (check: VerifyInput): VerifyResult => {
  const { record, answers, elapsedMs, windowMs } = check;
  const { namespace } = record.metadata;
  const { workload, cause, trial: trialSpec } = record.spec;
  if (answers['workload'] === undefined) {
    const request = {
      ...collectionOf(workload.kind),
      verb: 'get',
      namespace,
      name: workload.name,
    } as const;
    return { kind: 'ask', as: 'workload', question: { kind: 'read', request } };
  }
  if (answers['pods'] === undefined) {
    const labels = textsAt(answers, 'workload', 'object', 'spec', 'template', 'metadata', 'labels');
    const labelSelector = Object.entries(labels)
      .map((each) => each.join('='))
      .join();
    // A pod template always has labels, so the read has found no workload.
    if (labelSelector === '')
      return {
        kind: 'end',
        phase: 'Inconclusive',
        reason: 'TargetChanged',
        message: `${workload.kind} ${workload.name} was deleted`,
      };
    const request = { ...CORE, verb: 'list', resource: 'pods', namespace, labelSelector } as const;
    return { kind: 'ask', as: 'pods', question: { kind: 'read', request } };
  }
  const pods = observedPods(listAt(answers, 'pods', 'object', 'items'));
  const killed = killedAgain(record, pods);
  if (killed) return unlessSuperseded(check, killed);
  if (elapsedMs < Math.max(windowMs, 1_000 * (trialSpec?.minSeconds ?? 0)))
    return { kind: 'continue' };
  // A symptom from telemetry is queried again. An outage has no telemetry, so the readiness of the pods decides.
  if (cause.type !== UNAVAILABLE) return checkSymptom(check);
  const started = newPods(record, pods);
  return started.length > 0 && started.every(({ facts }) => facts.ready)
    ? endedAs('Better', 'the new pods are Ready, and none was OOM-killed')
    : {
        kind: 'end',
        phase: 'Inconclusive',
        reason: 'ReplacementNotReady',
        message: 'not all new pods are Ready',
      };
};

/** Verifies either method. A workload that is still slow counts as helped if its latency has at least halved. */
export const verify = (check: VerifyInput): VerifyResult => {
  const { record } = check;
  const { symptom } = check.answers;
  const result = isInPlace(record) ? trial.verify(check) : verifyTemplate(check);
  const isIneffective = result.kind === 'end' && result.reason === 'Ineffective';
  if (!isIneffective || symptom?.kind !== 'symptom') return result;
  // The symptom persists. If it has no latency, the default makes it count as not faster.
  const { measures: { latencyMs = Infinity } = {}, summary } = symptom.evidence ?? {};
  const isTwiceAsFast = 2 * latencyMs <= Number(record.spec.cause.measures['latencyMs']);
  // Only a changed template is undone here, because a resize in place has recorded no writes that undo it.
  if (!isTwiceAsFast) return { ...result, undoes: !isInPlace(record) };
  const message = `requests are at least twice as fast, though not as fast as they used to be: ${summary}`;
  return { ...result, ...endedAs('Better', message) };
};
