// SPDX-License-Identifier: Apache-2.0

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
import type { GatheredFacts } from '../../../safety/gathered-facts.ts';
import { allowedAtMs } from '../../../safety/leak-exceptions.ts';
import { JobReader } from '../../diagnose/release/jobs.ts';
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

/** Parses the action's parameters; those of the record take precedence over the policy's. */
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
  { plan, recordName: own }: GatherRequest,
  { spec, metadata }: HealingPolicy,
  { records, nowMs }: { readonly records: readonly HealingAction[]; readonly nowMs: number },
): ActionFacts['record'] => {
  const key = recordKeyOf(plan);
  const step = spec.actions.find(({ name }) => name === plan.step.name);
  return {
    name: own ?? recordName(metadata.name, key, attemptFor(records, key).attempt),
    untilMs: nowMs + durationMs(step?.timeout ?? '0s'),
    spec: records.find((each) => each.metadata.name === own)?.spec,
  };
};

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
  // One may name another, as an Application names its parent.
  return places.length === 0 ? next : withDependencies(ports, action, next);
};

const withJobs = async (
  ports: ExecutionPorts,
  action: Action,
  input: Fact<ActionFacts>,
): Promise<Fact<ActionFacts>> => {
  if (input.kind === 'unknown') return input;
  const matters = action.jobs?.(input.value);
  if (!matters) return input;
  const read = await (ports.jobs ?? new JobReader()).read(ports, input.value.workload.ref, matters);
  return bothFacts(input, read, (facts, jobs) => ({ ...facts, jobs }));
};

const withMigrationLogs = async (
  { migrationLogs: reader }: ExecutionPorts,
  action: Action,
  input: Fact<ActionFacts>,
): Promise<Fact<ActionFacts>> => {
  if (input.kind === 'unknown' || reader === undefined) return input;
  const sinceMs = action.migrationLogsSince?.(input.value) ?? null;
  if (sinceMs === null) return input;
  const migrationLogs = await reader.read(input.value, sinceMs);
  return { ...input, value: { ...input.value, migrationLogs } };
};

/** Adds the objects that only this action needs. */
export const withOwnReads = async (
  ports: ExecutionPorts,
  action: Action | undefined,
  input: Fact<ActionFacts>,
): Promise<Fact<ActionFacts>> => {
  if (input.kind === 'unknown' || action?.reads === undefined) return input;
  const own = await readEach(action.reads(input.value.workload), (place) =>
    (place.name === undefined ? readList : readObject)(ports, place),
  );
  const all = bothFacts(input, own, (facts, read) => ({ ...facts, read }));
  const withObjects = await withJobs(ports, action, await withDependencies(ports, action, all));
  return withMigrationLogs(ports, action, withObjects);
};

const releaseOf = ({ target }: Plan, found: GatheredFacts['cause']): ActionFacts['release'] => {
  const cause = found.kind === 'known' ? found.value : undefined;
  return cause?.party.workload?.uid === target.workload.uid ? cause.release : undefined;
};

const diagnosedIn = ({ target }: Plan, found: GatheredFacts['cause']): ActionFacts['diagnosed'] => {
  if (found.kind === 'unknown' || found.value === null) return undefined;
  const { kind, party, errors } = found.value;
  return {
    kind,
    errors: party.workload?.uid === target.workload.uid ? errors.own : errors.withCallers,
  };
};

/** An unanswered request must not keep its pod from a restart that has become possible without it. */
const needsException = (
  { plan, recordName: own }: GatherRequest,
  { spec }: HealingPolicy,
  records: readonly HealingAction[],
  nowMs: number,
): boolean => {
  if (!plan.skipsCooldown) return false;
  const {
    firing,
    measures: { lower80TimeToOomMs = Infinity, horizonMs = 0 },
  } = plan.diagnosis.evidence;
  const isUrgent = own !== null && firing && lower80TimeToOomMs < 0.75 * horizonMs;
  return !isUrgent || allowedAtMs(plan, spec.safety, records.map(summarise), nowMs) > nowMs;
};

/** Combines the reads into the action's input, which is unknown if a required read is. */
export const gatherActionFacts = (request: GatherRequest, read: CommonReads): Fact<ActionFacts> => {
  const { policy, target, workload, peers, records, surroundings, cause, nowMs } = read;
  const about = `what ${request.plan.step.action} would do`;
  if (request.action === undefined) return unknown(`${about}: there is no such action`);
  // Without the diagnosis a rollback would ask for approval, though its evidence may be conclusive.
  const ofRollback = [read.cause].filter(() => isUndo(request.plan.step.action));
  for (const fact of [target, workload, peers, policy, records, ...ofRollback]) {
    if (fact.kind === 'unknown') return fact;
  }
  if (target.kind === 'unknown' || workload.kind === 'unknown') return unknown(about);
  if (peers.kind === 'unknown' || policy.kind === 'unknown') return unknown(about);
  if (records.kind === 'unknown') return unknown(about);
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
      policyParams: policyParamsOf(request.plan, policy.value),
      minHealthy: policy.value.spec.safety.minHealthy,
      isNamedTarget: policy.value.spec.targets.some(
        ({ kind, resourceName }) => kind === ref.kind && resourceName === ref.name,
      ),
      target: target.value,
      workload: workload.value,
      peers: peers.value,
      rawTarget: read.rawTarget,
      container: request.plan.target.container,
      sinceMs: beganAtMs(request.plan.diagnosis.evidence),
      evidence: request.plan.diagnosis.evidence,
      release: releaseOf(request.plan, read.cause),
      diagnosed: diagnosedIn(request.plan, cause),
      isUnconfirmed: cause.kind === 'known' && !cause.value?.isConfirmed,
      trial: request.plan.trial,
      rule: request.plan.rule,
      skipsCooldown: needsException(request, policy.value, records.value, nowMs),
      asksByDefault: asksByDefault(policy.value, request.plan.step),
      waive: policy.value.spec.actions.find(({ name }) => name === request.plan.step.name)?.waive,
      needsApproval: request.plan.needsApproval === true,
      history: records.value
        .filter((each) => each.spec.workload.uid === ref.uid || alsoRestores(each, ref.uid))
        .map(summarise),
      record: recordOf(request, policy.value, { records: records.value, nowMs }),
    },
  };
};
