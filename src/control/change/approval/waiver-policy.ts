// SPDX-License-Identifier: Apache-2.0
/**
 * The admission policy that checks who may change a policy with a waiver. A waiver approves in advance, so every change
 * takes the permissions of an approver, except those that are listed here as harmless. A new field is not listed.
 */
import { MODES } from '../../../api/healing-policy.ts';
import { WAIVERS_CONFIRMED } from '../../../base/domain/cluster/marks.ts';
import { type AdmissionPlace, admissionSpecs } from './admission-policy.ts';

/** What a revert can write without approval. It then creates nothing, and leaves Argo Rollouts alone. */
const REVERTED = [
  ['', 'configmaps'],
  ['', 'services'],
  ['apps', 'daemonsets'],
  ['apps', 'deployments'],
  ['apps', 'statefulsets'],
] as const;

/** A ClusterHealingPolicy has no namespace, and so needs the permission in all. */
const isAllowed = (verb: string, group: string, resource: string): string =>
  `authorizer.group('${group}').resource('${resource}').namespace(has(request.namespace) ? request.namespace : '').check('${verb}').allowed()`;

const allOf = (...conditions: readonly string[]): string =>
  conditions.map((each) => `(${each})`).join(' && ');

/** It goes through the fields of both objects, because a change can add one or remove one. */
const differsOnlyIn = (fields: readonly string[], now: string, before: string): string =>
  `[dyn(${now}), dyn(${before})].all(side, side.all(field, field in ['${fields.join("', '")}'] || dyn(${now})[?field] == dyn(${before})[?field]))`;

const MODE_RANKS = `{${MODES.map((mode, rank) => `'${mode}': ${rank}`).join(', ')}}`;
const rankOf = (step: string): string => `${MODE_RANKS}[${step}.?mode.orValue('Auto')]`;

/** Below Approve a step gives way to the next ones. So one without a waiver may be what holds a waived step back. */
const KEEPS_OR_LOWERS_MODE = `step.?mode == old.?mode || (${allOf(
  `${rankOf('step')} < ${rankOf('old')}`,
  "step.mode == 'Approve' || size(old.?waive.orValue([])) > 0",
)})`;

const IS_STEP_HARMLESS = allOf(
  differsOnlyIn(['mode', 'waive'], 'step', 'old'),
  'step.?waive.orValue([]).all(reason, reason in old.?waive.orValue([]))',
  KEEPS_OR_LOWERS_MODE,
);

const confirmationOf = (object: string): string =>
  `${object}.metadata.?annotations[?'${WAIVERS_CONFIRMED}'].orValue('')`;

const IS_HARMLESS = allOf(
  differsOnlyIn(['suspend', 'pauseRequests', 'actions'], 'object.spec', 'oldObject.spec'),
  'object.spec.suspend || !oldObject.spec.suspend',
  'oldObject.spec.pauseRequests.all(entry, entry in object.spec.pauseRequests)',
  'object.spec.actions.map(step, step.name) == oldObject.spec.actions.map(step, step.name)',
  `object.spec.actions.all(step, oldObject.spec.actions.all(old, old.name != step.name || (${IS_STEP_HARMLESS})))`,
  `${confirmationOf('dyn(object)')} in ['', ${confirmationOf('dyn(oldObject)')}]`,
);

/** A policy below Auto, or without a waiver, is not checked: anyone who may edit it can still make it so. */
export const waiverPolicy = ({ namespace, name }: AdmissionPlace) => {
  const place = { namespace, name: `${name}-waivers` };
  const { policy, binding } = admissionSpecs(place);
  const resourceRules = policy.matchConstraints.resourceRules.map((rule) => ({
    ...rule,
    resources: ['clusterhealingpolicies', 'healingpolicies'],
  }));
  const matchConditions = [
    {
      name: 'waives',
      expression:
        "object.spec.mode == 'Auto' && object.spec.actions.exists(step, has(step.waive) && size(step.waive) > 0)",
    },
    { name: 'changes', expression: `request.operation == 'CREATE' || !(${IS_HARMLESS})` },
  ];
  const validations = [
    {
      expression: isAllowed('create', 'homeostat.dev', 'healingapprovals'),
      message:
        'you may not create healingapprovals, so ask someone who may to set `waive`, or to change or resume a policy that has it',
      reason: 'Forbidden',
    },
    ...REVERTED.map(([group, resource]) => ({
      expression: `!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || ${isAllowed('patch', group, resource)}`,
      message: `you may not patch ${resource}, so ask someone who may to write a policy that waives UndoesDeploy`,
      reason: 'Forbidden',
    })),
  ];
  const matchConstraints = { ...policy.matchConstraints, resourceRules };
  return {
    place,
    specs: { policy: { ...policy, matchConstraints, matchConditions, validations }, binding },
  };
};
