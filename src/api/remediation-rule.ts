// SPDX-License-Identifier: Apache-2.0
/** A rule is a step that names its triggers. Its author's word takes the place of the diagnosis, and of nothing else. */

import { z } from 'zod';
import type { ErrorClass, FaultKind } from '../base/domain/diagnosis/fault.ts';
import { UNEVALUATED } from '../base/domain/evidence/alert.ts';
import type { OutageReason } from '../base/domain/evidence/outage.ts';
import { MAX_RUNBOOK_URL } from '../base/domain/telemetry/polled.ts';
import { atomicList, type Rule, setOf } from './rule.ts';
import { nameSchema, objectNameSchema } from './scalars.ts';

type Step = Readonly<Record<string, unknown>> & {
  readonly triggers?: readonly string[] | undefined;
};

interface Spec {
  readonly actions: readonly Step[];
  readonly triggers: readonly { name: string }[];
}

export const isRule = ({ triggers }: Step): boolean => triggers !== undefined;

export const stepTriggersSchema = setOf(nameSchema, { min: 1, max: 8 })
  .optional()
  .describe(
    'Makes the step a rule: it runs when one of these triggers fires, without a diagnosis, and only then. The steps of one trigger are tried in order. A rule asks for approval unless its own `mode` is Auto.',
  );

/** Values of `status.outage.reason` of an Incident, and then of `status.diagnosis.cause.kind` and `errorClass`. */
const CAUSES = [
  'OOMKilled',
  'KilledByProbe',
  'Crashing',
  'NotReady',
  'Evicted',
  'ImageUnavailable',
  'ConfigMissing',
  'VolumeUnavailable',
  'Volume',
  'Memory',
  'Cpu',
  'PoolExhausted',
  'SlowQuery',
  'NoSpace',
  'BadStatement',
  'ReadOnly',
  'LoginDisabled',
  'LoginRefused',
  'PermissionDenied',
  'Locked',
  'TooManyConnections',
] as const satisfies readonly (OutageReason | FaultKind | ErrorClass)[];

export const stepCausesSchema = setOf(z.enum(CAUSES), { min: 1, max: 8 })
  .optional()
  .describe(
    'Limits a rule to problems for which Homeostat has found one of these causes. Volume (it is full), Memory, Cpu, PoolExhausted, SlowQuery and the error classes from NoSpace on, which a backend may log too, come from the diagnosis, and always need approval. OOMKilled is found with any trigger, Crashing with `crashLoop` or `unavailable`, and the others only with `unavailable`.',
  );

/** The actions that a rule can take. */
const RULE_ACTIONS = [
  'addReplicas',
  'raiseLimit',
  'restart',
  'restartWorkload',
  'rollback',
  'revert',
  'runbook',
];

/** @param fields the actions that a step can name */
export const stepValidations = (fields: readonly string[]): readonly Rule<Step>[] => {
  const actions = fields.filter((each) => RULE_ACTIONS.includes(each));
  if (actions.length === 0) return [];
  return [
    {
      cel: ['!has(self.triggers)', ...actions.map((each) => `has(self.${each})`)].join(' || '),
      holds: (step) => !isRule(step) || actions.some((each) => step[each] !== undefined),
      message: `must have one of \`${actions.join('`, `')}\` to name \`triggers\`: write \`addReplicas\` for \`autoscale\`, and \`raiseLimit\` for \`resize\``,
    },
    ...actions
      .filter((each) => each === 'runbook' || each === 'addReplicas')
      .map((action) => ({
        cel: `!has(self.${action}) || has(self.triggers)`,
        holds: (step: Step) => step[action] === undefined || isRule(step),
        message: `must have \`triggers\` for \`${action}\`: name those that start it`,
      })),
    ...actions
      .filter((each) => each === 'addReplicas')
      .map((action) => ({
        cel: `!has(self.causes) || (has(self.triggers) && !has(self.${action}))`,
        holds: (step: Step) =>
          step['causes'] === undefined || (isRule(step) && step[action] === undefined),
        message:
          'must have `triggers`, such as one with `unavailable`, and no `addReplicas` for `causes`',
      })),
  ];
};

/** @param excluded the triggers of quorum groups */
export const namesItsTriggers = (excluded: readonly string[]): Rule<Spec> => ({
  cel: `self.actions.all(step, !has(step.triggers) || step.triggers.all(name, self.triggers.exists(t, t.name == name${excluded.map((each) => ` && !has(t.${each})`).join('')})))`,
  holds: ({ actions, triggers }) =>
    actions
      .flatMap((step) => step.triggers ?? [])
      .every((name) =>
        triggers.some((each) => each.name === name && !excluded.some((field) => field in each)),
      ),
  message:
    'must name in `actions[].triggers` only triggers of the policy, by their `name`, and none for a quorum, where a rule could disturb a failover: use a step such as `moveLeader`',
});

const needsDeploy = ({ revert, rollback }: Step): boolean =>
  revert !== undefined ||
  Object(rollback).git === 'Suspend' ||
  Object(rollback).pullRequest === true;

const NEEDS_DEPLOY =
  'has(step.revert) || (has(step.rollback) && ((has(step.rollback.git) && step.rollback.git == "Suspend") || (has(step.rollback.pullRequest) && step.rollback.pullRequest)))';

/** `detector` is the older form of `memoryLeak`. */
const leakRulesOf = ({ actions, triggers }: Spec): readonly Step[] =>
  actions.filter((step) =>
    triggers.some(
      (each) => ('memoryLeak' in each || 'detector' in each) && step.triggers?.includes(each.name),
    ),
  );

export const fitsLeaks: Rule<Spec> = {
  cel: `self.actions.all(step, !has(step.triggers) || !(${NEEDS_DEPLOY}) || !self.triggers.exists(t, (has(t.memoryLeak) || has(t.detector)) && t.name in step.triggers))`,
  holds: (spec) => !leakRulesOf(spec).some(needsDeploy),
  message:
    'must not name a `memoryLeak` trigger in a step with `revert`, `rollback.git: Suspend` or `rollback.pullRequest`, because a leak is not traced to a deploy or commit: use a plain `rollback`',
};

const NOT_FOR_LEAKS = ['restart', 'raiseLimit', 'addReplicas', 'causes'];

export const leavesLeaksToSteps: Rule<Spec> = {
  cel: `self.actions.all(step, !has(step.triggers) || !(${NOT_FOR_LEAKS.map((each) => `has(step.${each})`).join(' || ')}) || !self.triggers.exists(t, (has(t.memoryLeak) || has(t.detector)) && t.name in step.triggers))`,
  holds: (spec) => !leakRulesOf(spec).some((step) => NOT_FOR_LEAKS.some((each) => each in step)),
  message:
    'must not name a `memoryLeak` trigger in a step with `restart`, `raiseLimit`, `addReplicas` or `causes`: write `restart` or `resize` without `triggers`, which act in time before each OOM kill',
};

export const invariantTrigger = {
  id: 'InvariantViolated',
  params: z
    .object({
      name: objectNameSchema.describe("Name of an InvariantSpec in the workload's namespace."),
    })
    .describe(
      'Fires while an InvariantSpec does not hold for a target, once its `for` has passed.',
    ),
} as const;

/** Schema of `HealingAction.spec.rule`. */
export const ruleSchema = z
  .object({
    revision: z
      .string()
      .max(253)
      .describe('Hash of the pod template. A restart stops if it changes.'),
    diagnosedCause: z
      .string()
      .max(63)
      .optional()
      .describe("The one of the step's `causes` that matched, if only the diagnosis has found it."),
    container: nameSchema
      .optional()
      .describe('The container that the trigger singles out, or the only one that is watched.'),
    claim: objectNameSchema
      .optional()
      .describe('The volume claim that Homeostat found to be full, or filling up.'),
    alert: z
      .object({
        name: z.string().max(253).describe('Name of the alert.'),
        object: z
          .object({
            kind: z.string().max(63).describe('Kind of the object.'),
            name: z.string().max(253).describe('Name of the object.'),
          })
          .optional()
          .describe('What it names, unless that is the whole workload.'),
        doubt: z
          .string()
          .max(1024)
          .optional()
          .describe('Why its labels alone do not show that it is about this workload.'),
        unevaluated: z
          .enum(UNEVALUATED)
          .optional()
          .describe(
            'Set if Grafana reported that its query has no data or fails, and not that it is true. `name` is then that of the alerting rule.',
          ),
        returnsAfter: z
          .string()
          .max(32)
          .optional()
          .describe('Set if it has twice come back this long after the same step.'),
      })
      .optional()
      .describe('The alert that started the action. The verification follows only this one.'),
  })
  .describe('Set if the step names its trigger, so that no diagnosis was needed.');

const jobName = objectNameSchema.describe('Name of the Job.');

/** Schema of `HealingAction.spec.job`. */
export const jobSchema = z
  .object({
    name: jobName,
    digest: z
      .string()
      .max(64)
      .describe('Digest of the CronJob template. If that changes, no Job is created.'),
  })
  .describe('For a runbook: the Job that it creates. An approver must be allowed to create it.');

export const JOB_LIMITS = { message: 512, results: 8 } as const;

export const jobResultSchema = z.object({
  name: jobName,
  exitCode: z
    .int32()
    .optional()
    .describe('Of the container that failed, else of the first. Unset if none was seen to exit.'),
  message: z
    .string()
    .max(JOB_LIMITS.message)
    .optional()
    .describe('Its termination message, masked.'),
});

export type JobResult = z.output<typeof jobResultSchema>;

/** Notifications have this text, so it leaves out what the Job printed. */
export const jobResultText = ({ name, exitCode }: JobResult): string =>
  `Job ${name} ended with ${exitCode === undefined ? 'no known exit code' : `exit code ${exitCode}`}`;

/** Part of `Incident.status`. */
export const runbookFields = {
  runbookUrl: z
    .string()
    .max(MAX_RUNBOOK_URL)
    .optional()
    .describe("The annotation `runbook_url` of the Incident's alert."),
  jobs: atomicList(jobResultSchema, { max: JOB_LIMITS.results })
    .optional()
    .describe('How the newest Jobs of its runbooks ended.'),
};
