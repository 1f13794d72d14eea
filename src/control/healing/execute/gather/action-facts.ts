// SPDX-License-Identifier: Apache-2.0
/** Builds the input of an action (`ActionFacts`) from the common reads, and reads what only that action needs. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import { actionOf, type HealingPolicy } from '../../../../api/healing-policy.ts';
import { asksByDefault } from '../../../../api/step-mode.ts';
import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import { type Fact, known, unknown } from '../../../../base/domain/actions/fact.ts';
import type { Plan, PodSurroundings } from '../../../../base/domain/actions/healing.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { alsoRestores, summarise } from '../../../../kubernetes/objects/healing-action.ts';
import {
  bothFacts,
  type Place,
  type ReadPorts,
  readIfPermitted,
  readList,
  readObject,
} from '../../../gather/reads.ts';
import { standsBeside } from '../../../safety/counted-records.ts';
import type { GatheredFacts } from '../../../safety/gathered-facts.ts';
import { allowedAtMs } from '../../../safety/leak-exceptions.ts';
import { MigrationLogReader } from '../../actions/undo/data/migration-logs.ts';
import type { Action, ActionFacts } from '../action.ts';
import type { ExecutionPorts } from '../executor-ports.ts';
import { attemptFor, recordKeyOf, recordName } from '../protocol/record.ts';

/** The plan and action to gather facts for. */
export interface GatherRequest {
  readonly plan: Plan;
  /** The plan's own record when it exists. */
  readonly recordName: string | null;
  /** The action of the plan's step; `undefined` if this version does not have it. */
  readonly action: Action | undefined;
  /** The parameters stored in the record; without a record they come from the policy's step. */
  readonly params?: unknown;
  /** The guards run again on a live list of HealingActions before anything is recorded, so a recent one will do. */
  readonly isPreliminary?: boolean;
}

/** Returns the parameters of a plan's step; `undefined` if the policy no longer has it. */
export const policyParamsOf = (plan: Plan, policy: HealingPolicy): unknown => {
  const step = policy.spec.actions.find(({ name }) => name === plan.step.name);
  return step && actionOf(step).params;
};

/**
 * Parses the action's parameters; those of the record take precedence over the policy's. Unknown if they are invalid.
 */
const paramsOf = (
  { plan, action, params }: GatherRequest,
  policy: HealingPolicy,
): Fact<unknown> => {
  const parsed = action?.params.safeParse(params ?? policyParamsOf(plan, policy) ?? {});
  return parsed?.success === true
    ? known(parsed.data, 0, 'the policy')
    : unknown(`parameters of ${plan.step.action} that this version understands`);
};

interface CommonReads
  extends Pick<GatheredFacts, 'policy' | 'target' | 'workload' | 'peers' | 'cause'> {
  readonly records: Fact<readonly HealingAction[]>;
  readonly surroundings: Fact<PodSurroundings>;
  readonly rawTarget: unknown;
  readonly nowMs: number;
}

/** Names the plan's record: the existing one, or the one that would be created now. */
const recordOf = (
  { plan, recordName: existingName }: GatherRequest,
  { spec, metadata }: HealingPolicy,
  { records, nowMs }: { readonly records: readonly HealingAction[]; readonly nowMs: number },
): ActionFacts['record'] => {
  const key = recordKeyOf(plan);
  const step = spec.actions.find(({ name }) => name === plan.step.name);
  return {
    name: existingName ?? recordName(metadata.name, key, attemptFor(records, key).attempt),
    untilMs: nowMs + durationMs(step?.timeout ?? '0s'),
    spec: records.find((each) => each.metadata.name === existingName)?.spec,
  };
};

/** Reads all places at once. The result has the same keys, and is unknown if any read is. */
const readEach = async (
  places: Readonly<Record<string, Place>>,
  read: (place: Place) => Promise<Fact<unknown>>,
): Promise<Fact<Record<string, unknown>>> => {
  const reads = Object.entries(places).map(
    async ([name, place]) => [name, await read(place)] as const,
  );
  return (await Promise.all(reads)).reduce<Fact<Record<string, unknown>>>(
    (all, [name, fact]) => bothFacts(all, fact, (values, value) => ({ ...values, [name]: value })),
    known({}, Infinity, 'the action'),
  );
};

/** Reads the action's dependencies, and repeats that until it names no new one. Each is read only once. */
const withDependencies = async (
  ports: ReadPorts,
  action: Action,
  input: Fact<ActionFacts>,
): Promise<Fact<ActionFacts>> => {
  if (input.kind === 'unknown' || action.dependencies === undefined) return input;
  const { dependencies: before = {} } = input.value;
  const places = Object.entries(action.dependencies(input.value)).filter(
    ([name]) => !Object.hasOwn(before, name),
  );
  const read = await readEach(Object.fromEntries(places), (place) => readIfPermitted(ports, place));
  const next = bothFacts(input, read, (facts, more) => ({
    ...facts,
    dependencies: { ...before, ...more },
  }));
  // One dependency may name another, as an Application names its parent.
  return places.length === 0 ? next : withDependencies(ports, action, next);
};

const withMigrationLogs = async (
  ports: ExecutionPorts,
  action: Action,
  input: Fact<ActionFacts>,
): Promise<Fact<ActionFacts>> => {
  if (input.kind === 'unknown') return input;
  const sinceMs = action.migrationLogsSince?.(input.value) ?? null;
  if (sinceMs === null) return input;
  const reader = ports.migrationLogs ?? new MigrationLogReader(ports.clock);
  const migrationLogs = await reader.read(input.value, sinceMs);
  return { ...input, value: { ...input.value, migrationLogs } };
};

/**
 * Adds the objects that only this action needs. Its `reads` come first, because it chooses its dependencies and
 * logs from their results. An action without `reads` gets none of these.
 */
export const withOwnReads = async (
  ports: ExecutionPorts,
  action: Action | undefined,
  input: Fact<ActionFacts>,
): Promise<Fact<ActionFacts>> => {
  if (input.kind === 'unknown' || action?.reads === undefined) return input;
  const objects = await readEach(action.reads(input.value.workload), (place) =>
    place.name === undefined ? readList(ports, place) : readObject(ports, place),
  );
  let facts: Fact<ActionFacts> = bothFacts(input, objects, (value, read) => ({ ...value, read }));
  facts = await withDependencies(ports, action, facts);
  return withMigrationLogs(ports, action, facts);
};

/** The evidence about the last release, if the diagnosis blames the plan's own workload. */
const releaseOf = ({ target }: Plan, causeFact: GatheredFacts['cause']): ActionFacts['release'] => {
  const cause = causeFact.kind === 'known' ? causeFact.value : undefined;
  return cause?.party.workload?.uid === target.workload.uid ? cause.release : undefined;
};

/**
 * The kind of the diagnosed cause and the classes of its errors. If the cause is the plan's own workload, only its own
 * errors count. Otherwise those of its callers count too.
 */
const diagnosedIn = (
  { target }: Plan,
  causeFact: GatheredFacts['cause'],
): ActionFacts['diagnosed'] => {
  if (causeFact.kind === 'unknown' || causeFact.value === null) return undefined;
  const { kind, party, errors } = causeFact.value;
  return {
    kind,
    errors: party.workload?.uid === target.workload.uid ? errors.own : errors.withCallers,
  };
};

/** A restart is urgent once the time to the OOM kill is below this share of the policy's `memoryLeak.horizon`. */
const URGENT_SHARE = 0.75;

/**
 * Returns whether the plan still needs its exception from the cooldowns. A plan that asks for one keeps it, unless its
 * request is still open, the restart has become urgent, and the cooldowns allow it by now. The restart must not wait
 * for an approver then.
 */
const needsException = (
  { plan, recordName: existingName }: GatherRequest,
  { spec }: HealingPolicy,
  records: readonly HealingAction[],
  nowMs: number,
): boolean => {
  if (!plan.skipsCooldown) return false;
  const {
    firing,
    measures: { lower80TimeToOomMs = Infinity, horizonMs = 0 },
  } = plan.diagnosis.evidence;
  const hasRecord = existingName !== null;
  const isUrgent = hasRecord && firing && lower80TimeToOomMs < URGENT_SHARE * horizonMs;
  return !isUrgent || allowedAtMs(plan, spec.safety, records.map(summarise), nowMs) > nowMs;
};

/** Combines the reads into the action's input, which is unknown if a required read is. */
export const gatherActionFacts = (request: GatherRequest, read: CommonReads): Fact<ActionFacts> => {
  const { policy, target, workload, peers, records, surroundings, cause, nowMs } = read;
  const { plan } = request;
  const about = `what ${plan.step.action} would do`;
  if (request.action === undefined) return unknown(`${about}: there is no such action`);
  if (target.kind === 'unknown') return target;
  if (workload.kind === 'unknown') return workload;
  if (peers.kind === 'unknown') return peers;
  if (policy.kind === 'unknown') return policy;
  if (records.kind === 'unknown') return records;
  // An undo waits for the diagnosis. Without it, it would ask for approval although its evidence may be conclusive.
  if (cause.kind === 'unknown' && isUndo(plan.step.action)) return cause;
  if (target.value === null || workload.value === null) {
    return unknown(`${about}: the target or its workload is gone`);
  }
  const params = paramsOf(request, policy.value);
  if (params.kind === 'unknown') return params;
  const { ref } = workload.value;
  return {
    ...workload,
    value: {
      nowMs,
      surroundings,
      params: params.value,
      policyParams: policyParamsOf(plan, policy.value),
      minHealthy: policy.value.spec.safety.minHealthy,
      target: target.value,
      workload: workload.value,
      peers: peers.value,
      rawTarget: read.rawTarget,
      container: plan.target.container,
      sinceMs: beganAtMs(plan.diagnosis.evidence),
      evidence: plan.diagnosis.evidence,
      release: releaseOf(plan, cause),
      diagnosed: diagnosedIn(plan, cause),
      isUnconfirmed: cause.kind === 'known' && !cause.value?.isConfirmed,
      trial: plan.trial,
      rule: plan.rule,
      skipsCooldown: needsException(request, policy.value, records.value, nowMs),
      asksByDefault: asksByDefault(policy.value, plan.step),
      waive: policy.value.spec.actions.find(({ name }) => name === plan.step.name)?.waive,
      needsApproval: plan.needsApproval === true,
      isProposed: plan.proposal !== undefined,
      history: records.value
        .filter((each) => each.spec.workload.uid === ref.uid || alsoRestores(each, ref.uid))
        .map(summarise)
        .filter((each) => !standsBeside(plan, each)),
      record: recordOf(request, policy.value, { records: records.value, nowMs }),
    },
  };
};
