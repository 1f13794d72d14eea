// SPDX-License-Identifier: Apache-2.0
/** What the verdict on a release means for the diagnosis that an Incident stores. Pure. */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import type { Disturbance } from '../../../base/domain/disturbance.ts';
import type { CauseVerdict } from '../../../base/domain/release.ts';
import { actionIdOf, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { REVERT } from './causes/advice.ts';

/** Returns a fault as its Incident shows it: a release is the confirmed cause if, and only if, the verdict says so. */
export const withVerdict = (
  found: Disturbance | null,
  given: CauseVerdict | undefined,
): { readonly disturbance: Disturbance | null } & Pick<IncidentDiagnosis, 'release'> => {
  const template = found?.suspects[0].release?.template;
  if (found === null || given === undefined || template === undefined)
    return { disturbance: found };
  const [first, ...others] = found.suspects;
  const { verdict, check, text } = given;
  const release = { template, verdict, check };
  if (verdict === 'Cause')
    return {
      release,
      disturbance: { ...found, suspects: [{ ...first, kind: 'Rollout' }, ...others] },
    };
  if (verdict === 'Cleared' && first.kind === 'Rollout' && first.ownKind !== undefined)
    return {
      release,
      disturbance: { ...found, suspects: [{ ...first, kind: first.ownKind }, ...others] },
    };
  return { release, disturbance: first.kind === 'Rollout' ? { ...found, doubt: text } : found };
};

/** The contrast fades as the fault ends, which is no argument for the release. */
const FADING: readonly string[] = ['EvidenceDue', 'NoContrast'];

/**
 * Returns whether a diagnosis replaces one of the same workload because of its release; `undefined`: other rules decide.
 * @param templates those that the workload's pods have
 */
export const replacesVerdict = (
  now: IncidentDiagnosis,
  before: IncidentDiagnosis,
  templates: readonly string[],
): boolean | undefined => {
  const [own, stored] = [now.release, before.release];
  // The workload has just got another template.
  if (own?.check === 'NotCompared') return false;
  // An earlier version stored no verdict.
  const wasConfirmed = before.cause?.kind === 'Rollout' && before.doubt === undefined;
  const isNews = !wasConfirmed || !FADING.includes(own?.check ?? '');
  if (stored === undefined) return own && isNews;
  if (now.cause?.name !== before.cause?.name) return own !== undefined || now.doubt === undefined;
  // A release that was reverted is no longer a suspect, but only one that still runs can be cleared.
  if (own === undefined) {
    if (before.doubt === undefined) return undefined;
    return (
      now.doubt === undefined &&
      templates.length > 0 &&
      templates.every((each) => each === stored.template)
    );
  }
  if (own.template !== stored.template) return true;
  if (own.check === stored.check) return undefined;
  return isNews;
};

/** A rollback that helped settles the question. */
export const withRollbacks = (
  diagnosis: IncidentDiagnosis,
  actions: readonly HealingAction[],
): IncidentDiagnosis => {
  const { doubt, release, ...rest } = diagnosis;
  const hasHelped = actions.some(
    (each) => actionIdOf(each) === 'rollback' && phaseOf(each) === 'Succeeded',
  );
  if (doubt === undefined || release === undefined || !hasHelped) return diagnosis;
  const advice = `${rest.cause?.name}: ${REVERT}.`;
  return { ...rest, advice, release: { ...release, verdict: 'Cause', check: 'RollbackHelped' } };
};
