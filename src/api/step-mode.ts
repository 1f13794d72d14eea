// SPDX-License-Identifier: Apache-2.0
/** The mode of a step only ever lowers that of its policy, so lowering the policy always holds back every step. */
import { type HealingPolicy, MODES, type Mode, type PolicyActionStep } from './healing-policy.ts';
import { isRule } from './remediation-rule.ts';

type Policy = Pick<HealingPolicy, 'spec'>;

export const lowerMode = (a: Mode, b: Mode): Mode => (MODES.indexOf(a) <= MODES.indexOf(b) ? a : b);

/** A step, or the action of one that names no triggers. */
type Step = string | { readonly name: string; readonly action: string };

/** A rule asks unless it says otherwise itself. */
const ownMode = ({ spec }: Policy, step: Step): Mode | undefined => {
  const { name, action } = typeof step === 'string' ? { name: '', action: step } : step;
  const rule = spec.actions.find((each) => each.name === name && isRule(each));
  if (rule) return rule.mode ?? 'Approve';
  return spec.actions.find((each) => each[action] !== undefined && !isRule(each))?.mode;
};

/** @param mode that of the policy, after any caps */
export const stepMode = (mode: Mode, policy: Policy, step: Step): Mode =>
  lowerMode(mode, ownMode(policy, step) ?? mode);

/** The steps that are planned at all. */
export const stepsInUse = ({ spec }: Policy): readonly PolicyActionStep[] =>
  spec.actions.filter(({ mode }) => mode !== 'Observe');

/** For checks that take a dry run as if it acted: whether the step would ask first. */
export const asksFirst = (policy: Policy, step: Step): boolean =>
  policy.spec.mode === 'Approve' || stepMode('Auto', policy, step) === 'Approve';

/** Returns when containers get a higher memory limit as they near theirs, before a leak is known; `false` if never. */
export const roomOf = (policy: Policy) =>
  stepsInUse(policy).some((step) => step['resize'] !== undefined) &&
  (asksFirst(policy, 'resize') ? 'AfterApproval' : 'AtOnce');

/** Returns whether a rule asks only because it has no mode, which its author may not expect in mode Auto. */
export const asksByDefault = ({ spec }: Policy, step: { readonly name: string }): boolean =>
  spec.mode === 'Auto' && spec.actions.some(({ name, mode }) => name === step.name && !mode);

export const ASKS_BY_DEFAULT = 'the step does not set `mode: Auto`';
