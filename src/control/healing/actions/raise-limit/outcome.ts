// SPDX-License-Identifier: Apache-2.0
/** Whether a higher limit has helped. A new template has no trial pod, so all its pods have to survive. */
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
import { asTrial } from '../../execute/trial/trial.ts';
import { inPlace } from './in-place.ts';

export const trial = asTrial(inPlace);

const isInPlace = ({ spec }: HealingAction): boolean => spec.intents[0]?.verb === 'resize';

const newPods = ({ spec }: HealingAction, pods: readonly ObservedPod[]) =>
  pods.filter(
    ({ facts: { uid, deleting, templateHash } }) =>
      !deleting && !spec.peersBefore.includes(uid) && templateHash !== spec.trial?.revision,
  );

/** A limit with which a pod has lasted much longer stays, since the old one would make the outage worse. */
const killedAgain = (record: HealingAction, pods: readonly ObservedPod[]) => {
  const { target, raisedLimit, trial: spec } = record.spec;
  const pod = newPods(record, pods).find(({ facts }) =>
    facts.containers.some(
      ({ name, lastTermination }) =>
        name === target.container && lastTermination?.reason === 'OOMKilled',
    ),
  );
  if (pod === undefined) return undefined;
  const undoes = (pod.oomRunsMs?.[target.container] ?? 0) < 1_000 * (spec?.minSeconds ?? 0);
  const result = undoes ? 'is not what it lacks' : 'only delays that; it stays in the template';
  const message = `pod ${pod.facts.name} was OOM-killed with the new template, so a limit of ${raisedLimit?.proposed} ${result}`;
  return { kind: 'end', phase: 'Failed', reason: 'Ineffective', message, undoes } as const;
};

export const settle: Action['settle'] = (input) => {
  const { record, pods } = input;
  if (isInPlace(record)) return trial.settle(input);
  if (phaseOf(record) === 'Undoing') return { kind: 'waiting', what: 'it is being set back' };
  // The verification deals with a kill.
  return killedAgain(record, pods) ? { kind: 'settled' } : settleRollout(input);
};

const verifyTemplate = (check: VerifyInput): VerifyResult => {
  const { record, answers, elapsedMs, windowMs } = check;
  const [{ namespace }, { workload, cause, trial: spec }] = [record.metadata, record.spec];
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
  if (elapsedMs < Math.max(windowMs, 1_000 * (spec?.minSeconds ?? 0))) return { kind: 'continue' };
  if (cause.type !== UNAVAILABLE) return checkSymptom(check);
  const started = newPods(record, pods);
  return started.length > 0 && started.every(({ facts }) => facts.ready)
    ? {
        kind: 'end',
        phase: 'Succeeded',
        reason: 'Effective',
        message: 'the new pods are Ready, and none was OOM-killed',
      }
    : {
        kind: 'end',
        phase: 'Inconclusive',
        reason: 'ReplacementNotReady',
        message: 'not all new pods are Ready',
      };
};

export const verify = (check: VerifyInput): VerifyResult => {
  const {
    record,
    answers: { symptom },
  } = check;
  const result = isInPlace(record) ? trial.verify(check) : verifyTemplate(check);
  if (result.kind !== 'end' || result.reason !== 'Ineffective' || symptom?.kind !== 'symptom')
    return result;
  const { measures: { latencyMs = Infinity } = {}, summary } = symptom.evidence ?? {};
  const isFaster = 2 * latencyMs <= Number(record.spec.cause.measures['latencyMs']);
  const message = `requests are at least twice as fast, though not as fast as they used to be: ${summary}`;
  return isFaster
    ? { ...result, phase: 'Succeeded', reason: 'Effective', message }
    : { ...result, undoes: !isInPlace(record) };
};
