// SPDX-License-Identifier: Apache-2.0
/**
 * HealingPolicy: what to watch, what to do about it, and how far that may go. A field stands here
 * only when something enforces it and a test fails when it is ignored.
 */

import { z } from 'zod';
import { COVERAGE_STATES } from '../base/domain/telemetry/coverage.ts';
import { durationMs, isDuration } from '../base/domain/text/duration.ts';
import { addReplicas, addReplicasValidations } from './add-replicas.ts';
import { storedWaiveSchema, waiveSchema } from './approval-case.ts';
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
import { historySchema, verifySchema } from './policy-settings.ts';
import { GROUP_ACTIONS, GROUP_TRIGGERS, SYSTEM_ACTIONS } from './quorum.ts';
import {
  fitsLeaks,
  invariantTrigger,
  isRule,
  leavesLeaksToSteps,
  namesItsTriggers,
  stepCausesSchema,
  stepTriggersSchema,
  stepValidations,
} from './remediation-rule.ts';
import { listBy, ruled, setOf } from './rule.ts';
import { safetySchema } from './safety.ts';
import {
  celIsDuration,
  conditionsSchema,
  count,
  durationFrom,
  nameSchema,
  type ObjectMeta,
  objectNameSchema,
  observedGenerationSchema,
  timeSchema,
} from './scalars.ts';
import { APPS, targetSchema, WATCHABLE } from './target-schema.ts';
import { unavailable } from './unavailable.ts';

/** Modes from the least to the most powerful; a cap takes the lower of two. */
export const MODES = ['Observe', 'DryRun', 'Approve', 'Auto'] as const;
/** One of {@link MODES}. */
export type Mode = (typeof MODES)[number];

/** Tells whether something is changed in the cluster in a mode, be it after a person has said yes. */
export const isActingMode = (mode: Mode | null): boolean => mode === 'Approve' || mode === 'Auto';

/** One target of a policy: workloads of the policy's own namespace. */
export type PolicyTarget = z.output<typeof targetSchema>;

/** What can be chosen in the policies of this process. */
export interface PolicyChoices {
  readonly detectors: readonly Choosable[];
  readonly actions: readonly Choosable[];
}

const triggerName = nameSchema.describe('Name of the trigger, unique in the policy.');

/** A trigger that the API server has taken: whatever detector it names, it can be read. */
const storedTriggerSchema = z.looseObject({
  name: triggerName,
  detector: z.object({ type: z.string().max(63), params: z.unknown().optional() }).optional(),
});

/** One trigger of a policy; {@link detectorOf} reads it. */
export type PolicyTrigger = z.output<typeof storedTriggerSchema>;

const triggerSchema = (detectors: readonly Choosable[]): z.ZodType<PolicyTrigger> => {
  const fields: Record<string, z.ZodType> = { ...choiceFields(detectors) };
  const params = fields['memoryLeak'];
  if (params !== undefined)
    fields['detector'] = z
      .object({ type: z.enum(['MemoryLeak']).describe('The detector to use.'), params })
      .optional()
      .describe('Another way to write `memoryLeak`.');
  const schema = z.object({ name: triggerName, ...fields });
  const usual = params && 'memoryLeak';
  return exactlyOne(schema, 'detector', Object.keys(fields), usual) as z.ZodType<PolicyTrigger>;
};

/** The API server has written this pair into stored `detector` triggers that had neither value. No user chose it. */
const withoutWrittenTimes = (params: unknown = {}): unknown => {
  const { horizon, resolution, ...others } = Object(params);
  const is = (value: string, written: string) =>
    isDuration(`${value}`) && durationMs(value) === durationMs(written);
  return is(horizon, '30m') && is(resolution, '5m') ? others : params;
};

/** The detector that a trigger names, in whichever form: only the detector reads its parameters. */
export const detectorOf = ({ name: _, ...fields }: PolicyTrigger): Chosen => {
  const { field, params: own } = chosenField(fields);
  const { type, params } =
    field === 'detector' && fields.detector
      ? fields.detector
      : { type: `${field.charAt(0).toUpperCase()}${field.slice(1)}`, params: own };
  return { type, params: type === 'MemoryLeak' ? withoutWrittenTimes(params) : params };
};

const stepSettings = {
  name: nameSchema.describe('Name of the step, unique in the policy.'),
  triggers: stepTriggersSchema,
  causes: stepCausesSchema,
  mode: z
    .enum(MODES)
    .optional()
    .describe(
      "Mode of this step. The lower of this and the policy's mode applies. Observe: the step is skipped. DryRun: it is simulated, unless a step that acts fits the problem too.",
    ),
  timeout: durationFrom('60s')
    .default('10m')
    .describe(
      'How long to retry an eviction and wait for a new pod, including its wait for a node, an image, a volume, init containers and readiness gates.',
    ),
  settle: durationFrom('1s')
    .default('2m')
    .describe(
      'How long the replacement may take to become Ready once its containers have started, or the kubelet to resize.',
    ),
};

/** A step that the API server has taken: whatever action it names, it can be read. */
const storedStepSchema = z.looseObject({ ...stepSettings, waive: storedWaiveSchema });

/** One step of the ladder of actions; {@link actionOf} says what it does. */
export type PolicyActionStep = z.output<typeof storedStepSchema>;

const actionStepSchema = (actions: readonly Choosable[]): z.ZodType<PolicyActionStep> => {
  const fields = choiceFields(actions);
  const { name, ...settings } = stepSettings;
  const schema = z.object({ name, ...fields, ...settings, waive: waiveSchema });
  const names = Object.keys(fields);
  const step = exactlyOne(schema, 'action', names, 'restart') as z.ZodType<PolicyActionStep>;
  return ruled(step, ...stepValidations(names));
};

const MAX_STEPS = 8;

const stepList = (step: z.ZodType<PolicyActionStep>) =>
  listBy('name', step, { min: 1, max: MAX_STEPS });

const stepsSchema = (actions: readonly Choosable[]) => {
  const fields = actions.map(({ id }) => fieldOf(id));
  return ruled(stepList(actionStepSchema(actions)), {
    cel: fields
      .map((field) => `self.filter(step, has(step.${field}) && !has(step.triggers)).size() <= 1`)
      .join(' && '),
    holds: (steps) =>
      fields.every(
        (field) => steps.filter((step) => step[field] !== undefined && !isRule(step)).length <= 1,
      ),
    message: 'must not name the same action in two steps: remove one of them',
  });
};

/** The action that a step names: only the action reads its parameters. */
export const actionOf = ({
  name: _,
  timeout: __,
  settle: ___,
  mode: ____,
  triggers: _____,
  causes: ______,
  waive: _______,
  ...fields
}: PolicyActionStep): Chosen => {
  const { field, params } = chosenField(fields);
  return { type: field, params };
};

/** `approval.timeout` of a policy that does not say; written into none, so that stored policies stay as they are. */
export const APPROVAL_TIMEOUT = '24h';

const approvalSchema = z.object({
  timeout: durationFrom('1s')
    .optional()
    .describe(
      `How long an action waits for approval. Defaults to ${APPROVAL_TIMEOUT}. The action then ends, and approval is requested again if it is still needed.`,
    ),
});

const HAS_GROUP_TRIGGER = GROUP_TRIGGERS.map(({ id }) => `has(t.${fieldOf(id)})`).join(' || ');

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
        "Observe: detect and report. DryRun: also plan, run a server-side dry run and record the result. Approve: also act, after a user approves each action. Auto: act alone where that is known to be safe, and otherwise ask for approval, as most fixes still do (docs/reference/approval-reasons.md). The operator's cap and the namespace annotation `homeostat.dev/max-mode` may lower the mode.",
      ),
    suspend: z.boolean().default(false).describe('No new action starts while this is true.'),
    pauseRequests: setOf(z.string().min(1).max(253), { max: 16 })
      .default([])
      .describe('Who has paused the policy. No new action starts while the list is not empty.'),
    priority: z
      .int32()
      .min(-1000)
      .max(1000)
      .default(0)
      .describe(
        'If two policies target one workload, the one with the higher priority acts. If they are equal, neither does.',
      ),
    additive: z
      .boolean()
      .optional()
      .describe(
        'The policy neither conflicts with nor overrides one that watches other alerts, log texts or invariants. A policy with only rules also stands beside one that has the same trigger without a rule, except for `memoryLeak`. It is enough that one of the two sets this. By default, triggers of the same kind compete.',
      ),
    targets: listBy('name', targetSchema, { min: 1, max: 32 }).describe(
      "Workloads in the policy's namespace.",
    ),
    triggers: listBy('name', trigger, { max: 32 })
      .default([])
      .describe(
        'Failures to detect; any one of them triggers the policy. `autoscale` and the quorum actions need no trigger.',
      ),
    actions: steps.describe(
      'Remediation steps, each action at most once in those without `triggers`. Of those that fit the cause, an undo is tried first, then a higher limit, then a restart.',
    ),
    approval: approvalSchema
      .optional()
      .describe('Settings of approval requests, in the modes Approve and Auto.'),
    windows: listBy('name', maintenanceWindowSchema, { min: 1, max: 16 })
      .optional()
      .describe(
        'Maintenance windows, which deny or allow new actions at certain times. If omitted, actions may start at any time.',
      ),
    safety: safetySchema.prefault({}).describe('Safety limits on the actions.'),
    verify: verifySchema.prefault({}).describe('How to verify that an action helped.'),
    history: historySchema
      .prefault({})
      .describe(
        'How many HealingActions to keep. Those inside a budget, breaker or recurrence window are always kept.',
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
      cel: `self.triggers.all(t, ${HAS_GROUP_TRIGGER}) == self.actions.all(step, has(step.autoscale) || ${ON_GROUP})`,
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
        'must have a target with `quorum` for `moveLeader` and the other quorum actions: add `quorum: { system: etcd }`',
    },
    ...Object.entries(SYSTEM_ACTIONS).map(([system, ids]) => ({
      // A policy without any `quorum` has the error above.
      cel: `!self.actions.exists(step, ${ids.map((id) => `has(step.${id})`).join(' || ')}) || self.targets.all(t, !has(t.quorum)) || self.targets.exists(t, has(t.quorum) && t.quorum.system == '${system}')`,
      holds: ({ actions, targets }: z.output<ReturnType<typeof specFields>>) =>
        !actions.some((step) => ids.some((id) => id in step)) ||
        targets.every(({ quorum }) => quorum === undefined) ||
        targets.some(({ quorum }) => quorum?.system === system),
      message: `must have a target with \`quorum.system: ${system}\` for \`${ids.join('` or `')}\`: remove the action, which no other database has`,
    })),
    {
      cel: `!self.triggers.exists(t, ${HAS_GROUP_TRIGGER}) || self.targets.exists(target, has(target.quorum))`,
      holds: ({ triggers, targets }) =>
        !triggers.some(isGroupTrigger) || targets.some(({ quorum }) => quorum !== undefined),
      message:
        'must have a target with `quorum` for `networkPartition` and the other quorum triggers: add `quorum: { system: etcd }`',
    },
    {
      cel: `self.triggers.size() == 0 || self.targets.all(t, ${WATCHABLE.cel('t')})`,
      holds: ({ triggers, targets }) => triggers.length === 0 || targets.every(WATCHABLE.holds),
      message: `must have one of ${WATCHABLE.text} in all \`targets\` to heal: other kinds are only scaled, by a policy without \`triggers\`; ${WATCHABLE.insteadOfNode}`,
    },
    {
      cel: `!self.actions.exists(step, has(step.autoscale)) || self.targets.all(t, t.apiVersion == '${APPS}' ? t.kind != 'DaemonSet' : has(t.resourceName) || t.kind == 'Rollout')`,
      holds: ({ actions, targets }) =>
        !actions.some((step) => 'autoscale' in step) ||
        targets.every(({ apiVersion, kind, resourceName }) =>
          apiVersion === APPS
            ? kind !== 'DaemonSet'
            : resourceName !== undefined || kind === 'Rollout',
        ),
      message:
        'must not have `autoscale` for a DaemonSet, or for Jobs and Pods: move that target to another policy',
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
  ruled(
    specSchema(
      triggerSchema([...detectors, ...GROUP_TRIGGERS, invariantTrigger, unavailable]),
      stepsSchema([...actions, addReplicas, autoscale, ...GROUP_ACTIONS]),
    ),
    namesItsTriggers(GROUP_TRIGGERS.map(({ id }) => fieldOf(id))),
    fitsLeaks,
    leavesLeaksToSteps,
    ...addReplicasValidations,
  );

/**
 * Schema of a `HealingPolicy.spec` that the API server has taken. It has judged the detectors and
 * actions; one that this process does not have, as during an upgrade or a rollback, is reported and
 * never acted on. The policy is read all the same, since its records need its limits.
 */
export const storedPolicySpecSchema = specSchema(storedTriggerSchema, stepList(storedStepSchema));

/** `HealingPolicy.spec` with every default filled in. */
export type HealingPolicySpec = z.output<typeof storedPolicySpecSchema>;

const coverageState = (what: string) => z.enum(COVERAGE_STATES).describe(what);

/** Schema of `HealingPolicy.status`: a view, never the source of a limit. */
export const healingPolicyStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  effectiveMode: z.enum(MODES).optional().describe('Effective mode after all caps.'),
  conditions: conditionsSchema.optional().describe('Conditions of the policy.'),
  targets: z
    .object({
      workloads: count('Workloads selected.'),
      pods: count('Pods of those workloads.'),
      healthy: count('Pods that are Ready.'),
      protected: count('Protected pods, which are never acted on.'),
    })
    .optional()
    .describe('What the targets currently select.'),
  triggers: listBy(
    'name',
    z.object({
      name: nameSchema.describe('Name of the trigger.'),
      state: z
        .enum(['Unknown', 'Inactive', 'Firing'])
        .describe('Unknown: there is not enough telemetry to decide.'),
      message: z.string().max(1024).describe('What is observed.'),
      since: timeSchema.optional().describe('When the state last changed.'),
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
      'Telemetry from each selected workload. Present: received recently. Stale: received, but not recently. Absent: never received. Unknown: the operator has not been listening long enough.',
    ),
  budgets: listBy(
    'name',
    z.object({
      name: nameSchema.describe('Name of the budget.'),
      used: count('Actions currently charged to the budget.'),
      max: count('Actions that the budget allows.'),
      resetsAt: timeSchema.optional().describe('When the budget allows another action.'),
    }),
    { max: 20 },
  )
    .optional()
    .describe('Usage of each budget.'),
  breaker: z
    .object({
      state: z
        .enum(['Closed', 'Open', 'HalfOpen'])
        .describe('Open: actions are blocked. HalfOpen: one trial action is allowed.'),
      failures: count('Failures in the window.'),
      reopensAt: timeSchema.optional().describe('When one trial action is allowed.'),
    })
    .optional()
    .describe('State of the circuit breaker.'),
  windows: listBy(
    'action',
    z.object({
      action: nameSchema.describe('Name of the action.'),
      state: z
        .enum(['Open', 'Closed'])
        .describe('Closed: the maintenance windows do not currently allow the action.'),
      opensAt: timeSchema
        .optional()
        .describe('When the action is next allowed. Unset while Closed if no such time was found.'),
    }),
    { max: MAX_STEPS },
  )
    .optional()
    .describe('Whether the maintenance windows currently allow each action.'),
  storm: z
    .object({
      since: timeSchema.optional().describe('When the storm began.'),
      until: timeSchema
        .optional()
        .describe('When the storm ended; the cooldown starts at this time.'),
    })
    .optional()
    .describe('The current or most recent storm.'),
  lastAction: z
    .object({
      name: objectNameSchema.describe('Name of the HealingAction.'),
      phase: z.string().max(32).describe('Phase of the HealingAction.'),
      time: timeSchema.describe('When the HealingAction was created.'),
    })
    .optional()
    .describe('The most recent HealingAction of the policy.'),
  counts: z
    .object({
      planned: count('HealingActions created.'),
      executed: count('Actions that made a change.'),
      effective: count('Actions that helped.'),
      ineffective: count('Actions that failed or were inconclusive.'),
      blocked: count('Actions refused before they made a change.'),
    })
    .optional()
    .describe('HealingActions that currently exist.'),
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
