// SPDX-License-Identifier: Apache-2.0
/**
 * Takes a plan through the pipeline, up to its HealingAction: gathers the facts, determines the mode, runs the guards
 * and the dry run, and creates the object. No workload is changed here. The executor calls `admitPlan`.
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import { isActingMode, MODES, type Mode } from '../../../api/healing-policy.ts';
import { stepMode } from '../../../api/step-mode.ts';
import { reasonText } from '../../../base/domain/actions/approval-case.ts';
import { type Fact, unknown } from '../../../base/domain/actions/fact.ts';
import { asking, type Plan } from '../../../base/domain/actions/healing.ts';
import type { ApiRequest, ClusterPort } from '../../../base/domain/cluster/cluster.ts';
import { refusalCause } from '../../../base/domain/cluster/refusal-cause.ts';
import type { ApprovalReason } from '../../../base/domain/reasons/approval.ts';
import { asClause } from '../../../base/domain/text/format.ts';
import { RECORDS } from '../../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../../kubernetes/objects/parse-kinds.ts';
import { textAt } from '../../../kubernetes/objects/raw-json.ts';
import { dryRun, isForbidden } from '../../change/dry-run.ts';
import { admit, type Change, type Recording } from '../../change/pipeline.ts';
import { mapFact, type ReadPorts } from '../../gather/reads.ts';
import { countTheSame } from '../../gather/records.ts';
import type { DryRunResult } from '../../safety/change-facts.ts';
import { effectiveMode, modeForAction } from '../../safety/effective-mode.ts';
import { evaluateInvariants } from '../../safety/evaluate-invariants.ts';
import type { GatheredFacts } from '../../safety/gathered-facts.ts';
import type { GuardInput } from '../../safety/guard.ts';
import { firstRefusal, type Refusal, verdictOf } from '../../safety/guard-table.ts';
import type { GuardId } from '../../safety/guards/index.ts';
import { planGeneration } from '../../safety/lineage.ts';
import { storeValues } from '../actions/undo/revert/stored-values.ts';
import type { Action, ActionFacts, Intent } from './action.ts';
import type { ExecutionOptions, ExecutionPorts, Submission } from './executor-ports.ts';
import { type GatheredPlan, gather } from './gather/gather.ts';
import { type ActionPreview, resolveAndPreview } from './gather/preview.ts';
import type { NodeTurns } from './node-turns.ts';
import { attemptFor, recordCreation, recordKeyOf } from './protocol/record.ts';
import { runsByWaiver } from './protocol/recorded-case.ts';
import { approvalCaseFor } from './why-ask.ts';

/** What admitting one plan needs. */
export interface AdmissionContext {
  readonly ports: ExecutionPorts;
  readonly options: ExecutionOptions;
  readonly action: Action;
  /** Sends writes only while this replica is still the leader of `epoch`. */
  readonly cluster: ClusterPort;
  /** `null`: this replica is not the leader. */
  readonly epoch: number | null;
  /** Nothing is recorded: a plan that passes ends as `observed`. */
  readonly isOnlyCheck?: boolean;
  /** Absent once the plan has its turn. */
  readonly nodeTurns?: NodeTurns | undefined;
}

/** `isOutdated`: other HealingActions were recorded while it was evaluated, so new facts may give another result. */
type Attempt = Submission & { readonly isOutdated?: boolean };

/**
 * A plan with one variant of its action. `missingPermission` is the message with which the API server denied the dry
 * run; the plan is then simulated without one.
 */
type Variant = GatheredPlan & { readonly missingPermission?: string };

/** Computes the mode in force; `null` while the policy or its namespace is unknown. */
export const modeInForce = (facts: GatheredFacts): Mode | null => {
  const { policy, namespace, operatorMaxMode } = facts;
  if (policy.kind === 'unknown' || namespace.kind === 'unknown') return null;
  const caps = { operatorMaxMode, namespaceAnnotations: namespace.value.annotations };
  const specMode = stepMode(policy.value.spec.mode, policy.value, facts.plan.step);
  return modeForAction(effectiveMode({ specMode, ...caps }), facts);
};

/** The lowest mode among the policies of a plan; `null` while any is unknown. `MODES` is sorted lowest first. */
const lowestMode = (facts: GatheredFacts): Mode | null => {
  const modes = [facts, ...(facts.together ?? [])].map(modeInForce);
  return modes.includes(null) ? null : (MODES.find((mode) => modes.includes(mode)) ?? null);
};

/**
 * Converts a plan into a change for the pipeline. If the plan covers several pods, as for a call cycle, each must
 * pass the guards, against the same HealingActions.
 */
export const changeOf = (
  ports: ExecutionPorts,
  action: Action,
  facts: GatheredFacts,
): Change<GuardInput, Refusal> & {
  evaluate(facts: GuardInput, ids?: readonly GuardId[]): Refusal | null;
} => ({
  action,
  facts: { ...facts, dryRun: null },
  charge: 'HealingAction',
  reporter: null,
  evaluate: (input: GuardInput, ids?: readonly GuardId[]) => {
    const { together = [], nowMs, records, charges, dryRun } = input;
    // The pipeline refreshes these four facts only for the first pod, so they are copied to the others.
    const others = together.map((other) => ({ ...other, nowMs, records, charges, dryRun }));
    for (const each of [input, ...others]) {
      const refusal =
        ports.evaluate === undefined
          ? firstRefusal(action, each, ids)
          : ports.evaluate(action, each);
      if (refusal !== null) return refusal;
    }
    return null;
  },
});

/**
 * Returns whether the HealingActions about the plan's workload differ from those that it was gathered with. If either
 * list could not be read, they count as different.
 */
export const isOutdated = (
  { facts, records }: GatheredPlan,
  current: readonly HealingAction[] | null,
): boolean => {
  const isSameWorkload = ({ spec }: HealingAction) =>
    spec.workload.uid === facts.plan.target.workload.uid;
  return (
    records.kind === 'unknown' ||
    current === null ||
    !countTheSame(records.value.filter(isSameWorkload), current.filter(isSameWorkload))
  );
};

const missing = (message: string): Refusal => ({ reason: 'FactMissing', message });

/**
 * Builds the result for a refused plan. If a fallback variant was refused, the message also says why the preferred one
 * was not used. A missing fact has nothing to do with the variant, so its message stays as it is.
 */
const refused = (
  { facts, preview: { fallbackReason } }: GatheredPlan,
  refusal: Refusal,
  retryAfterMs: number | null = null,
): Submission => {
  const mentionsFallback = fallbackReason !== null && refusal.reason !== 'FactMissing';
  const message = mentionsFallback
    ? `${asClause(refusal.message)}; ${fallbackReason}`
    : refusal.message;
  return { kind: 'refused', verdict: verdictOf({ ...refusal, message }), facts, retryAfterMs };
};

/**
 * Switches to the action's next variant after the API server has forbidden the dry run, and requests approval for it
 * where needed. Returns `null` if nothing was forbidden, or if the action has no other variant.
 */
const withFallback = (
  gathered: GatheredPlan,
  action: Action,
  result?: DryRunResult,
): GatheredPlan | null => {
  if (result === undefined || !isForbidden(result)) return null;
  const variantOf = ({ actFacts }: ActionPreview): string =>
    JSON.stringify(
      actFacts.kind === 'known' ? [actFacts.value.params, actFacts.value.isFallback] : null,
    );
  const preview = resolveAndPreview(
    action,
    gathered.input,
    `the API server denied the request: ${result.message}`,
  );
  if (variantOf(preview) === variantOf(gathered.preview)) return null;
  const { predicted, objection } = preview;
  const facts = { ...gathered.facts, predicted, objection };
  // A trial, a rule or a waived action may be automatic only in its preferred variant. So its fallback needs approval,
  // unless the plan is only simulated.
  const needsApproval = facts.plan.trial || facts.plan.rule || runsByWaiver(facts);
  if (!needsApproval || !facts.plan.live) return { ...gathered, preview, facts };
  const fallbackCase = mapFact(preview.actFacts, (each) =>
    // A rule without doubts describes itself to an approver only if its facts say that approval is needed.
    approvalCaseFor(action, each.rule ? { ...each, needsApproval: true } : each),
  );
  const approvalReason = mapFact(fallbackCase, reasonText);
  const approvalCase = fallbackCase.kind === 'known' ? fallbackCase.value : undefined;
  const plan = { ...facts.plan, needsApproval: true };
  return { ...gathered, preview, facts: { ...facts, plan, approvalReason, approvalCase } };
};

/**
 * Builds the request that creates the HealingAction. If a fact is missing for it, returns a text that names the fact.
 */
const creationOf = (
  { ports: { leadership }, action, epoch }: AdmissionContext,
  { facts, records, preview: { actFacts, fallbackReason }, missingPermission }: Variant,
): ApiRequest | string => {
  const { policy, predicted, target, invariantInputs, records: summaries } = facts;
  if (epoch === null) return 'leadership: this replica is not the leader';
  if (actFacts.kind === 'unknown') return actFacts.missing;
  if (policy.kind === 'unknown') return policy.missing;
  if (predicted.kind === 'unknown') return predicted.missing;
  if (records.kind === 'unknown') return records.missing;
  if (summaries.kind === 'unknown' || target.kind === 'unknown' || target.value === null)
    return 'the previous restarts of the target';
  const evaluated =
    invariantInputs.kind === 'unknown'
      ? []
      : evaluateInvariants(invariantInputs.value, predicted.value);
  const lineage = { policy: policy.value, target: target.value, records: summaries.value };
  const creation = recordCreation({
    facts,
    action,
    fallbackReason,
    missingPermission,
    actFacts: actFacts.value,
    policy: policy.value,
    predicted: predicted.value,
    invariants: evaluated.map(({ spec, states }) => ({
      name: spec.metadata.name,
      states: states.map(({ verdict, values }) => ({ verdict, values })),
    })),
    attempt: attemptFor(records.value, recordKeyOf(facts.plan)).attempt,
    lineageGeneration: planGeneration(facts, lineage),
    fencing: { leaseName: leadership.leaseName, epoch, holder: leadership.identity },
  });
  return creation ?? 'the step or trigger of the policy: it was removed';
};

/**
 * Creates the HealingAction. The name is a hash of the plan, so an existing HealingAction of that name belongs to the
 * same plan and is adopted.
 */
const create = async (context: AdmissionContext, gathered: Variant): Promise<Submission> => {
  const { cluster, ports } = context;
  const { facts } = gathered;
  const creation = creationOf(context, gathered);
  if (typeof creation === 'string') return refused(gathered, missing(creation));
  const { actFacts } = gathered.preview;
  // A revert keeps its values in the operator's Secret. They are stored first, so that no HealingAction lacks them.
  if (facts.plan.revert && facts.plan.live && actFacts.kind === 'known') {
    const storeRefusal = await storeValues({ ...ports, cluster }, context.options, actFacts.value);
    if (storeRefusal !== null) return refused(gathered, storeRefusal);
  }
  if (ports.readOnly && actFacts.kind === 'known')
    await ports.readOnly.onSimulated(creation.body as HealingAction, actFacts.value);
  return sendCreation(context, gathered, creation);
};

/** Sends the create request, and finds out whether the HealingAction exists if the response leaves that open. */
const sendCreation = async (
  { cluster, ports }: AdmissionContext,
  gathered: Variant,
  creation: ApiRequest,
): Promise<Submission> => {
  const { facts } = gathered;
  const reply = await cluster.send(creation);
  const record = reply.kind === 'ok' ? parseHealingAction(reply.body) : null;
  if (record !== null) {
    ports.observer?.phaseChanged?.(record, null);
    return { kind: 'recorded', record, adopted: false, facts };
  }
  if (reply.kind === 'notSent') return refused(gathered, missing(reply.message));
  // Only these statuses prove that there is no such HealingAction: 409 means that the name is taken, and a server error
  // may have come after the object was stored.
  if (reply.kind === 'refused' && reply.status !== 409 && reply.status < 500) {
    const { status, message, retryAfterMs } = reply;
    const refusal: Refusal =
      refusalCause(status, message) === 'rbac'
        ? { reason: 'RBACDenied', message }
        : missing(`the HealingAction could not be created: ${status} ${message}`);
    return refused(gathered, refusal, retryAfterMs);
  }
  // The name is taken or the outcome is unknown, so read whether the HealingAction exists.
  const name = textAt(creation.body, 'metadata', 'name');
  const namespace = textAt(creation.body, 'metadata', 'namespace');
  const read = await cluster.send({ verb: 'get', ...RECORDS, namespace, name });
  const existing = read.kind === 'ok' ? parseHealingAction(read.body) : null;
  if (existing !== null) return { kind: 'recorded', record: existing, adopted: true, facts };
  const message = reply.kind === 'ok' ? 'the response cannot be read' : reply.message;
  return { kind: 'inDoubt', message, facts };
};

/** Adds to a denial which chart values grant the missing permission. */
const withGrantHint = (
  result: DryRunResult,
  { id, rbacOnRequest, grantedBy = `\`--reuse-values --set rbac.${id}=true\`` }: Action,
): DryRunResult =>
  result.kind === 'denied' && rbacOnRequest !== undefined
    ? {
        ...result,
        message: `${result.message}; the chart grants that with ${grantedBy}`,
      }
    : result;

/** Sends the writes of an action as a server-side dry run. */
export const dryRunAction = async (
  action: Action,
  facts: ActionFacts,
  ports: ReadPorts,
): Promise<Fact<DryRunResult>> => {
  const { namespace, name } = facts.target;
  const target = { namespace, name, workload: facts.workload.ref };
  // A revert builds its requests from its values, which are not part of its intents.
  const { request } = (facts.revert && action.withValues?.(facts.revert)) ?? action;
  const { masking } = action;
  const requestOf = (intent: Intent) => ({
    ...request(intent, target, {
      preconditions: intent.preconditions,
      dryRun: true,
      object: action.creates?.(facts),
    }),
    // These intents still have their real values. If any is sensitive, a refusal must not quote the request.
    ...(masking?.isMasked(masking.mask(intent, facts)) && { isConfidential: true }),
  });
  // Only the first write, and those that depend on no earlier one, have to be accepted. The others may fail only
  // because a dry run stores nothing. `groupBy` names the two groups 'true' and 'false', and omits an empty one.
  const { true: independent = [], false: dependent = [] } = Object.groupBy(
    action.intents(facts),
    (intent, index) => String(index === 0 || action.isIndependent?.(intent) === true),
  );
  if (independent.length === 0) return unknown('a request for the dry run: the action has none');
  const result = await dryRun(ports, independent.map(requestOf), dependent.map(requestOf));
  return mapFact(result, (each) => withGrantHint(each, action));
};

/** Sends the dry run for each further pod of the plan, then for its own. Stops at the first that is not accepted. */
const dryRunAll = async (
  action: Action,
  { preview: { actFacts }, together }: GatheredPlan,
  ports: ExecutionPorts,
): Promise<Fact<DryRunResult>> => {
  // Only a revert has `withValues`. Its requests are the same for each of its workloads, so one dry run covers all.
  const isRevert = action.withValues !== undefined;
  const othersToCheck = isRevert ? [] : together;
  for (const other of othersToCheck) {
    const result = await dryRunAll(action, other, ports);
    if (result.kind === 'unknown' || result.value.kind !== 'accepted') return result;
  }
  return actFacts.kind === 'unknown' ? actFacts : dryRunAction(action, actFacts.value, ports);
};

const forWholeDeploy = ({ id }: Action): Refusal => ({
  reason: 'TargetBusy',
  message: `the ${id} would need approval, which is asked for the whole deploy instead`,
});

/** Admits the plan with the chosen variant, and tries the next one if the API server denies it. */
const admitVariant = async (context: AdmissionContext, gathered: Variant): Promise<Attempt> => {
  const { action, cluster } = context;
  const ports = { ...context.ports, cluster };
  const outcome = await admit(ports, changeOf(ports, action, gathered.facts), {
    dryRun:
      gathered.missingPermission === undefined
        ? () => dryRunAll(action, gathered, ports)
        : { skipped: 'because a simulation needs no permission to act' },
    approve: 'afterRecord',
    record: async (records): Promise<Recording<Attempt>> => {
      if (context.isOnlyCheck)
        return { result: { kind: 'observed', facts: gathered.facts }, isRecorded: false };
      if (isOutdated(gathered, records)) {
        const changed = missing('the HealingActions of the workload: they have just changed');
        return { result: { ...refused(gathered, changed), isOutdated: true }, isRecorded: false };
      }
      const result = await create(context, gathered);
      if (result.kind !== 'recorded') return { result, isRecorded: false };
      return { result, isRecorded: true, ...(!result.adopted && { created: result.record }) };
    },
  });
  if (outcome.kind === 'passed') return outcome.result;
  const { step, refusal, dryRun } = outcome;
  const fallback = withFallback(gathered, action, dryRun);
  if (fallback !== null) return admitVariant(context, fallback);
  // No variant is left. A simulation needs no permission to act, so it is admitted again without a dry run.
  if (dryRun?.kind === 'denied' && !gathered.facts.plan.live)
    return admitVariant(context, { ...gathered, missingPermission: dryRun.message });
  const retryAfterMs = dryRun?.kind === 'pdbBlocked' ? dryRun.retryAfterMs : null;
  // The step `reserve` repeats guards that had passed, on the live HealingActions. So its refusal means newer facts.
  return { ...refused(gathered, refusal, retryAfterMs), isOutdated: step === 'reserve' };
};

/**
 * Maps the reason of a refusal to the reason of an approval request. These guards are stricter for an action that runs
 * without approval. If one refuses an action that runs by a waiver, approval is requested instead, as it would have
 * been without the waiver.
 */
const ASKS_INSTEAD: Readonly<Record<string, ApprovalReason>> = {
  MinHealthy: 'ServiceGap',
  StormActive: 'OtherCause',
};

const reasonToAskInstead = (result: Attempt, facts: GatheredFacts): ApprovalReason | undefined => {
  if (result.kind !== 'refused' || result.verdict.kind !== 'Refuse') return undefined;
  return facts.plan.live && runsByWaiver(facts) ? ASKS_INSTEAD[result.verdict.reason] : undefined;
};

/** A plan whose preconditions fail takes nothing from its node, so it needs no turn. */
const nodeToWaitFor = (action: Action, { preview: { actFacts, objection } }: GatheredPlan) =>
  actFacts.kind === 'known' && objection.kind === 'known' && objection.value === null
    ? action.takesFromNode?.(actFacts.value)
    : null;

/**
 * Gathers the facts, applies the mode in force, and admits the plan. Nothing is admitted in mode Observe, or if the
 * plan already has an open HealingAction, which is then returned. A waived plan that a guard refuses may be tried again
 * as an approval request (see `ASKS_INSTEAD`).
 * @param isPreliminary a recent list of HealingActions is enough, so they need not be read live
 */
const attempt = async (
  context: AdmissionContext,
  submitted: Plan,
  isPreliminary: boolean,
): Promise<Attempt> => {
  const { ports, options, action } = context;
  const request = { plan: submitted, recordName: null, action, isPreliminary };
  const gathered = await gather(request, ports, options);
  const node = nodeToWaitFor(action, gathered);
  if (node && context.nodeTurns) {
    const inTurn = { ...context, nodeTurns: undefined };
    return context.nodeTurns.run(node, () => attempt(inTurn, submitted, isPreliminary));
  }
  const mode = lowestMode(gathered.facts);
  if (mode === 'Observe') return { kind: 'observed', facts: gathered.facts };
  // A plan that was made for an approver still needs approval if the mode has become Auto since.
  const needsApproval = mode === 'Approve' || (mode === 'Auto' && submitted.needsApproval === true);
  const inMode = { live: submitted.live && isActingMode(mode), needsApproval };
  const plan = { ...submitted, ...inMode };
  const together = gathered.facts.together?.map((other) => ({
    ...other,
    plan: { ...other.plan, ...inMode },
  }));
  const facts = { ...gathered.facts, plan, ...(together && { together }) };
  const { records } = gathered;
  const openRecord =
    records.kind === 'known' ? attemptFor(records.value, recordKeyOf(plan)).open : null;
  if (openRecord !== null) return { kind: 'recorded', record: openRecord, adopted: true, facts };
  // The planner offered this plan only in case it can run at once. The approver gets a better request instead.
  if (needsApproval && submitted.isOnlyAutomatic) return refused(gathered, forWholeDeploy(action));
  const { missingPermission } = ports.readOnly ?? {};
  const result = await admitVariant(context, {
    ...gathered,
    facts,
    ...(missingPermission && { missingPermission }),
  });
  const reason = reasonToAskInstead(result, facts);
  return reason ? attempt(context, asking(submitted, reason), isPreliminary) : result;
};

/**
 * Gathers, evaluates and records a plan. If another HealingAction was recorded meanwhile, it starts over once,
 * because that may be the HealingAction of this very plan.
 */
export const admitPlan = async (context: AdmissionContext, plan: Plan): Promise<Submission> => {
  const first = await attempt(context, plan, true);
  const last = first.isOutdated ? await attempt(context, plan, false) : first;
  // `isOutdated` is only for the retry above, so it is dropped from the result.
  const { isOutdated: _, ...submission } = last;
  return submission;
};
