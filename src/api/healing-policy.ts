// SPDX-License-Identifier: Apache-2.0
/**
 * HealingPolicy: what to watch, what to do about it, and how far that may go. A field stands here
 * only when something enforces it and a test fails when it is ignored.
 */

import { z } from 'zod';
import { COVERAGE_STATES } from '../domain/coverage.ts';
import { durationMs } from '../domain/duration.ts';
import { autoscale } from './autoscale.ts';
import {
  type Choosable,
  type Chosen,
  choiceFields,
  chosenField,
  exactlyOne,
  fieldOf,
} from './choice.ts';
import { maintenanceWindowSchema } from './maintenance-window.ts';
import { GROUP_ACTIONS, GROUP_TRIGGERS } from './quorum.ts';
import { listBy, ruled, setOf } from './rule.ts';
import { safetySchema } from './safety.ts';
import {
  celIsDuration,
  conditionsSchema,
  durationFrom,
  durationSchema,
  nameSchema,
  type ObjectMeta,
  objectNameSchema,
  observedGenerationSchema,
  timeSchema,
} from './scalars.ts';
import { APPS, ARGO, targetSchema } from './target-schema.ts';

/** Modes from the least to the most powerful; a cap takes the lower of two. */
export const MODES = ['Observe', 'DryRun', 'Approve', 'Auto'] as const;
/** One of {@link MODES}. */
export type Mode = (typeof MODES)[number];

/** Tells whether something is changed in the cluster in a mode, be it after a person has said yes. */
export const isActingMode = (mode: Mode | null): boolean => mode === 'Approve' || mode === 'Auto';

/** One target of a policy: workloads of the policy's own namespace. */
export type PolicyTarget = z.output<typeof targetSchema>;

/** A detector as policies can name it. */
export interface ChoosableDetector extends Choosable {
  /** Schema of `detector.params`, the form of the first release, with its defaults: MemoryLeak alone has it. */
  readonly releasedParams?: z.ZodType;
}

/** What can be chosen in the policies of this process. */
export interface PolicyChoices {
  readonly detectors: readonly ChoosableDetector[];
  readonly actions: readonly Choosable[];
}

const triggerName = nameSchema.describe('Name of the trigger inside the policy.');

/** A trigger that the API server has taken: whatever detector it names, it can be read. */
const storedTriggerSchema = z.looseObject({
  name: triggerName,
  detector: z.object({ type: z.string().max(63), params: z.unknown() }).optional(),
});

/** One trigger of a policy; {@link detectorOf} reads it. */
export type PolicyTrigger = z.output<typeof storedTriggerSchema>;

const triggerSchema = (detectors: readonly ChoosableDetector[]): z.ZodType<PolicyTrigger> => {
  const fields: Record<string, z.ZodType> = { ...choiceFields(detectors) };
  for (const { id, releasedParams } of detectors) {
    if (releasedParams === undefined) continue;
    const params = releasedParams.prefault({}).describe('Parameters of the detector.');
    fields['detector'] = z
      .object({ type: z.enum([id]).describe('Which detector watches.'), params })
      .optional()
      .describe(`The older form of \`${fieldOf(id)}\`, for this one detector; it stays.`);
  }
  const schema = z.object({ name: triggerName, ...fields });
  const names = Object.keys(fields);
  const usual = names.find((name) => name === 'memoryLeak');
  return exactlyOne(schema, 'detector', names, usual) as z.ZodType<PolicyTrigger>;
};

/** The detector that a trigger names, in whichever form: only the detector reads its parameters. */
export const detectorOf = ({ name: _, ...fields }: PolicyTrigger): Chosen => {
  const { field, params } = chosenField(fields);
  if (field === 'detector' && fields.detector !== undefined) return fields.detector;
  return { type: `${field.charAt(0).toUpperCase()}${field.slice(1)}`, params };
};

const stepSettings = {
  name: nameSchema.describe('Name of the step inside the policy.'),
  timeout: durationFrom('60s')
    .default('10m')
    .describe('How long an eviction is tried again and its replacement waited for.'),
  settle: durationFrom('1s')
    .default('2m')
    .describe('How long the replacement may take to become Ready, or the kubelet to resize.'),
};

/** A step that the API server has taken: whatever action it names, it can be read. */
const storedStepSchema = z.looseObject(stepSettings);

/** One step of the ladder of actions; {@link actionOf} says what it does. */
export type PolicyActionStep = z.output<typeof storedStepSchema>;

const actionStepSchema = (actions: readonly Choosable[]): z.ZodType<PolicyActionStep> => {
  const fields = choiceFields(actions);
  const { name, ...settings } = stepSettings;
  const schema = z.object({ name, ...fields, ...settings });
  return exactlyOne(
    schema,
    'action',
    Object.keys(fields),
    'restart',
  ) as z.ZodType<PolicyActionStep>;
};

const MAX_STEPS = 8;

const stepList = (step: z.ZodType<PolicyActionStep>) =>
  listBy('name', step, { min: 1, max: MAX_STEPS });

const stepsSchema = (actions: readonly Choosable[]) => {
  const fields = actions.map(({ id }) => fieldOf(id));
  return ruled(stepList(actionStepSchema(actions)), {
    cel: fields.map((field) => `self.filter(step, has(step.${field})).size() <= 1`).join(' && '),
    holds: (steps) =>
      fields.every((field) => steps.filter((step) => step[field] !== undefined).length <= 1),
    message: 'must not name the same action in two steps: remove one of them',
  });
};

/** The action that a step names: only the action reads its parameters. */
export const actionOf = ({
  name: _,
  timeout: __,
  settle: ___,
  ...fields
}: PolicyActionStep): Chosen => {
  const { field, params } = chosenField(fields);
  return { type: field, params };
};

const verifySchema = ruled(
  z.object({
    initialDelay: durationSchema
      .default('30s')
      .describe('Time after the replacement is Ready before samples count.'),
    window: durationFrom('1s').default('10m').describe('How long the effect is watched.'),
    interval: durationFrom('100ms').default('15s').describe('How often it is looked at.'),
    minSamples: z
      .int32()
      .min(1)
      .max(10_000)
      .default(5)
      .describe('With fewer samples nothing is proven: the action ends as Inconclusive.'),
  }),
  {
    cel: `!${celIsDuration('self.window')} || !${celIsDuration('self.interval')} || duration(self.window) >= duration(self.interval)`,
    holds: ({ window, interval }) => durationMs(window) >= durationMs(interval),
    message:
      '`window` must be at least `interval`, or the effect is never looked at: lengthen the one or shorten the other',
  },
);

/** `approval.timeout` of a policy that does not say; written into none, so that stored policies stay as they are. */
export const APPROVAL_TIMEOUT = '24h';

const approvalSchema = z.object({
  timeout: durationFrom('1s')
    .optional()
    .describe(
      `How long an action waits for a person; ${APPROVAL_TIMEOUT} when left out. Then it ends, and is asked for anew while it is still needed.`,
    ),
});

const historySchema = z.object({
  successfulActionsLimit: z
    .int32()
    .min(0)
    .max(1000)
    .default(20)
    .describe('Finished records of actions that helped that are kept.'),
  failedActionsLimit: z
    .int32()
    .min(0)
    .max(1000)
    .default(50)
    .describe('Other finished records that are kept.'),
  ttl: durationFrom('1s').default('168h').describe('Finished records older than this are deleted.'),
});

const OF_GROUP = GROUP_TRIGGERS.map(({ id }) => `has(t.${fieldOf(id)})`).join(' || ');

/** Tells whether a trigger is about a quorum: its keeper judges it, and no healing follows. */
export const isGroupTrigger = (trigger: PolicyTrigger): boolean =>
  GROUP_TRIGGERS.some(({ id }) => fieldOf(id) in trigger);

const ON_GROUP = GROUP_ACTIONS.map(({ id }) => `has(step.${id})`).join(' || ');

/** Tells whether a step acts on a quorum. */
export const isGroupStep = (step: PolicyActionStep): boolean =>
  GROUP_ACTIONS.some(({ id }) => id in step);

const specFields = (trigger: z.ZodType<PolicyTrigger>, steps: z.ZodType<PolicyActionStep[]>) =>
  z.object({
    mode: z
      .enum(MODES)
      .default('DryRun')
      .describe(
        'Observe: detect and report. DryRun: also plan, rehearse on the API server and record. Approve: also act, each time after a person has said yes. Auto: also act by itself. The operator and the namespace annotation `homeostat.dev/max-mode` may lower it.',
      ),
    suspend: z.boolean().default(false).describe('Nothing new is done while true.'),
    pauseRequests: setOf(z.string().min(1).max(253), { max: 16 })
      .default([])
      .describe('Who wants a pause; nothing new is done while anybody does.'),
    priority: z
      .int32()
      .min(-1000)
      .max(1000)
      .default(0)
      .describe('Of two policies for one workload the higher acts; of equals neither does.'),
    targets: listBy('name', targetSchema, { min: 1, max: 32 }).describe(
      'Workloads of the namespace of the policy.',
    ),
    triggers: listBy('name', trigger, { max: 32 })
      .default([])
      .describe(
        'What to watch for; any of them suffices. `autoscale` and the actions on a quorum need none.',
      ),
    actions: steps.describe(
      'What to do about it; each action at most once. Of those that fit the cause the first is taken, and the next when that has not helped.',
    ),
    approval: approvalSchema.optional().describe('How a person is asked, in mode Approve.'),
    windows: listBy('name', maintenanceWindowSchema, { min: 1, max: 16 })
      .optional()
      .describe(
        'Maintenance windows: when nothing new is done, or when alone. Left out: any time will do.',
      ),
    safety: safetySchema.prefault({}).describe('How far that may go.'),
    verify: verifySchema.prefault({}).describe('How it is proven that it helped.'),
    history: historySchema
      .prefault({})
      .describe(
        'How many records are kept. What lies inside a budget, breaker or recurrence window is always kept.',
      ),
  });

const specSchema = (trigger: z.ZodType<PolicyTrigger>, steps: z.ZodType<PolicyActionStep[]>) =>
  ruled(
    specFields(trigger, steps),
    {
      cel: `!${celIsDuration('self.verify.initialDelay')} || self.actions.all(step, !${celIsDuration('step.settle')} || !${celIsDuration('step.timeout')} || duration(step.settle) + duration(self.verify.initialDelay) < duration(step.timeout))`,
      holds: ({ actions, verify }) =>
        actions.every(
          ({ settle, timeout }) =>
            durationMs(settle) + durationMs(verify.initialDelay) < durationMs(timeout),
        ),
      message:
        '`settle` + `verify.initialDelay` must be less than `timeout` of every action: lengthen the timeout or shorten the others',
    },
    {
      cel: `self.triggers.all(t, ${OF_GROUP}) == self.actions.all(step, has(step.autoscale) || ${ON_GROUP})`,
      holds: ({ triggers, actions }) =>
        triggers.every(isGroupTrigger) ===
        actions.every((step) => autoscale.id in step || isGroupStep(step)),
      message:
        'must have `triggers` for actions that heal, such as `restart`, and such an action for `triggers`; `autoscale` and `moveLeader` take none',
    },
    {
      cel: `!self.actions.exists(step, ${ON_GROUP}) || self.targets.exists(target, has(target.quorum))`,
      holds: ({ actions, targets }) =>
        !actions.some(isGroupStep) || targets.some(({ quorum }) => quorum !== undefined),
      message:
        'must have a target with `quorum` for `moveLeader` and its like: add `quorum: { system: etcd }`',
    },
    {
      cel: `!self.triggers.exists(t, ${OF_GROUP}) || self.targets.exists(target, has(target.quorum))`,
      holds: ({ triggers, targets }) =>
        !triggers.some(isGroupTrigger) || targets.some(({ quorum }) => quorum !== undefined),
      message:
        'must have a target with `quorum` for `networkPartition` and `quorumLoss`: add `quorum: { system: etcd }`',
    },
    {
      cel: `self.triggers.size() == 0 || self.targets.all(target, target.apiVersion == '${APPS}' || target.apiVersion == '${ARGO}' && target.kind == 'Rollout')`,
      holds: ({ triggers, targets }) =>
        triggers.length === 0 ||
        targets.every(
          ({ apiVersion, kind }) =>
            apiVersion === APPS || (apiVersion === ARGO && kind === 'Rollout'),
        ),
      message: `must have \`apiVersion: ${APPS}\` in all \`targets\` to heal, or a Rollout of \`${ARGO}\`: other kinds are only scaled, by a policy without \`triggers\``,
    },
    {
      cel: '!has(self.windows) || self.windows.all(w, !has(w.actions) || w.actions.all(name, self.actions.exists(step, step.name == name)))',
      holds: ({ actions, windows = [] }) =>
        windows.every(
          (window) =>
            window.actions?.every((name) => actions.some((step) => step.name === name)) ?? true,
        ),
      message: 'must name in `windows[].actions` only actions of the policy, by their `name`',
    },
  );

/**
 * Builds the schema of `HealingPolicy.spec`. The detectors and actions come in as an argument, because
 * `api` must not import `analyze` and `execute`.
 */
export const policySpecSchema = ({ detectors, actions }: PolicyChoices) =>
  specSchema(
    triggerSchema([...detectors, ...GROUP_TRIGGERS]),
    stepsSchema([...actions, autoscale, ...GROUP_ACTIONS]),
  );

/**
 * Schema of a `HealingPolicy.spec` that the API server has taken. It has judged the detectors and
 * actions; one that this process does not have, as during an upgrade or a rollback, is reported and
 * never acted on. The policy is read all the same, since its records need its limits.
 */
export const storedPolicySpecSchema = specSchema(storedTriggerSchema, stepList(storedStepSchema));

/** `HealingPolicy.spec` with every default filled in. */
export type HealingPolicySpec = z.output<typeof storedPolicySpecSchema>;

const count = (description: string) => z.int32().min(0).describe(description);

const coverageState = (what: string) => z.enum(COVERAGE_STATES).describe(what);

/** Schema of `HealingPolicy.status`: a view, never the source of a limit. */
export const healingPolicyStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  effectiveMode: z.enum(MODES).optional().describe('The mode in force after every cap.'),
  conditions: conditionsSchema.optional().describe('What holds of the policy.'),
  targets: z
    .object({
      workloads: count('Workloads selected.'),
      pods: count('Their pods.'),
      healthy: count('Pods that are Ready.'),
      protected: count('Pods that are never touched.'),
    })
    .optional()
    .describe('What the targets select now.'),
  triggers: listBy(
    'name',
    z.object({
      name: nameSchema.describe('Name of the trigger.'),
      state: z
        .enum(['Unknown', 'Inactive', 'Firing'])
        .describe('Unknown: there is not enough telemetry to tell.'),
      message: z.string().max(1024).describe('What is seen.'),
      since: timeSchema.optional().describe('Since when the state is so.'),
    }),
    { max: 32 },
  )
    .optional()
    .describe('State of each trigger.'),
  telemetry: listBy(
    'workload',
    z.object({
      workload: z.string().max(320).describe('Kind and name of the workload.'),
      traces: coverageState('Spans.'),
      red: coverageState('Requests, errors and durations served, by spans or by a metric.'),
      resources: coverageState('Memory or CPU of its containers or processes.'),
      logs: coverageState('Log records.'),
    }),
    { max: 50 },
  )
    .optional()
    .describe(
      'What each selected workload sends. Present: it came lately. Stale: it came once. Absent: it never came. Unknown: it was not listened to for long enough.',
    ),
  budgets: listBy(
    'name',
    z.object({
      name: nameSchema.describe('Name of the budget.'),
      used: count('Actions charged to it now.'),
      max: count('Actions that it permits.'),
      resetsAt: timeSchema.optional().describe('When there is room again.'),
    }),
    { max: 20 },
  )
    .optional()
    .describe('Use of each budget.'),
  breaker: z
    .object({
      state: z
        .enum(['Closed', 'Open', 'HalfOpen'])
        .describe('Open: nothing is done. HalfOpen: one action is let through.'),
      failures: count('Failures in the window.'),
      reopensAt: timeSchema.optional().describe('When one action is let through.'),
    })
    .optional()
    .describe('State of the circuit breaker.'),
  windows: listBy(
    'action',
    z.object({
      action: nameSchema.describe('Name of the action.'),
      state: z
        .enum(['Open', 'Closed'])
        .describe('Closed: the maintenance windows do not permit the action now.'),
      opensAt: timeSchema
        .optional()
        .describe('When it is permitted again; missing while Closed: no such moment is in sight.'),
    }),
    { max: MAX_STEPS },
  )
    .optional()
    .describe('What the maintenance windows say of each action now.'),
  storm: z
    .object({
      since: timeSchema.optional().describe('When it began.'),
      until: timeSchema.optional().describe('When it ended; its cooldown is counted from here.'),
    })
    .optional()
    .describe('The present or last storm.'),
  lastAction: z
    .object({
      name: objectNameSchema.describe('Name of the HealingAction.'),
      phase: z.string().max(32).describe('Its phase.'),
      time: timeSchema.describe('When it was created.'),
    })
    .optional()
    .describe('The newest record of the policy.'),
  counts: z
    .object({
      planned: count('Records created.'),
      executed: count('Those that acted.'),
      effective: count('Those that helped.'),
      ineffective: count('Those that did not, or proved nothing.'),
      blocked: count('Those refused before they acted.'),
    })
    .optional()
    .describe('Records that exist now.'),
});

/** `HealingPolicy.status`. */
export type HealingPolicyStatus = z.output<typeof healingPolicyStatusSchema>;

/** A HealingPolicy as read from the API server, defaults filled in. */
export interface HealingPolicy {
  readonly metadata: ObjectMeta;
  readonly spec: HealingPolicySpec;
  readonly status?: HealingPolicyStatus;
  /** Present: no object of the namespace, but what a ClusterHealingPolicy means there; see `policyIn`. */
  readonly cluster?: {
    /** Uid of the ClusterHealingPolicy. */
    readonly uid: string;
    /** The policies of the namespace itself: a workload of theirs is left to them. */
    readonly own: readonly HealingPolicy[];
  };
}
