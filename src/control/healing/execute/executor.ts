// SPDX-License-Identifier: Apache-2.0
/** Admits plans, and drives their HealingActions through the protocol. */

import type { HealingAction } from '../../../api/healing-action.ts';
import { isLeakPlan, type Plan } from '../../../base/domain/actions/healing.ts';
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import type { ApiReply, ClusterPort } from '../../../base/domain/cluster/cluster.ts';
import {
  type Evidence,
  hasCleared,
  isReportedByCallers,
  subjectKey,
} from '../../../base/domain/evidence/evidence.ts';
import { UNAVAILABLE } from '../../../base/domain/evidence/outage.ts';
import { requestOf } from '../../../kubernetes/objects/approval-request.ts';
import {
  actionIdOf,
  isAwaitingApproval,
  isLeakRule,
  isTrial,
  otherPartsOf,
  undoesDeploy,
} from '../../../kubernetes/objects/healing-action.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import { admissionPlace } from '../../change/approval/admission-policy.ts';
import { readApprovalDecision } from '../../change/approval/read-decision.ts';
import { fencedPort } from '../../change/fence.ts';
import { reserveAndRecord } from '../../change/pipeline.ts';
import type { GatheredFacts } from '../../safety/gathered-facts.ts';
import { verdictOf } from '../../safety/guard-table.ts';
import { actions as registered } from '../actions/index.ts';
import { needsValues, withStoredValues } from '../actions/revert/stored-values.ts';
import { JobReader } from '../diagnose/release/jobs.ts';
import { asFollowedBy } from '../plan/rule-alerts.ts';
import type { Action } from './action.ts';
import { admitPlan, changeOf, isOutdated } from './admission.ts';
import type {
  DriveEnd,
  ExecutionOptions,
  ExecutionPorts,
  GuardDecision,
  Submission,
} from './executor-ports.ts';
import { type GatheredPlan, gather } from './gather/gather.ts';
import { decideByMs, isLeakOver } from './leak-request.ts';
import { type Adoption, adoptOpenRecords } from './protocol/adopt.ts';
import { type DriverPorts, driveRecord } from './protocol/driver.ts';
import { hasMaskedValues, withMaskedValues } from './protocol/masked-values.ts';
import { planOfRecord, symptomUidOf, triggerOf } from './protocol/plan-of-record.ts';
import { recoverPod } from './recover.ts';
import { takenForLeak } from './rule/leak.ts';
import { takenByRule } from './rule/rule.ts';
import { ifRecoveryFollowed } from './shared/symptom-check.ts';
import { isTargetDown, NEXT_POD_GUARDS } from './trial/guards.ts';

const unknownVerdict = (missing: string): Verdict => ({ kind: 'Unknown', missing });

/** The pods that it acts on do not show whether its problem goes on. */
const isEndedByTrigger = ({ spec }: HealingAction): boolean =>
  spec.rule !== undefined || (spec.trial?.client !== undefined && spec.cause.type === UNAVAILABLE);

/** A precondition of these checks on live objects that the problem goes on. A trial that has begun has its own evidence. */
const needsNoTelemetry = (record: HealingAction): boolean =>
  record.status?.trial !== undefined ||
  (!isEndedByTrigger(record) && (undoesDeploy(record) || record.spec.cause.type === UNAVAILABLE));

/** What only callers report is enough for a trial, which finds out whether the fault is in the pods. */
const firingFor =
  (record: HealingAction) =>
  (evidence: Evidence | null | undefined): Evidence | null =>
    evidence?.firing === true && (isTrial(record) || !isReportedByCallers(evidence))
      ? evidence
      : null;

/** Verdicts that mean nothing while telemetry has not come back after a restart. */
const needsTelemetry = (verdict: Verdict): boolean =>
  verdict.kind === 'Refuse' &&
  ['StaleData', 'NotCorroborated', 'NotConfident'].includes(verdict.reason);

const signalCleared = ({ summary }: Evidence): Verdict => ({
  kind: 'Refuse',
  reason: 'SignalCleared',
  message: `the action is no longer needed: ${summary}`,
});

/** A request about a leak waits for its evidence to fire again, unless the leak is over. */
const whileLeakIsUnconfirmed = (
  record: HealingAction,
  { target }: GatheredFacts,
  newest: Evidence | null,
): Verdict => {
  if (target.kind === 'unknown') return unknownVerdict(target.missing);
  const { name, container } = record.spec.target;
  const run = target.value?.containers.find((each) => each.name === container);
  if (newest !== null && isLeakOver(record, newest, run?.startedAtMs ?? null))
    return signalCleared(newest);
  return unknownVerdict(
    `telemetry does not show the leak of pod ${name} at the moment, as is usual for a few minutes after the container or the operator has restarted; the ${actionIdOf(record)} follows when it does`,
  );
};

const firstObject = (
  action: Action,
  { preview: { actFacts } }: GatheredPlan,
): GuardDecision['target'] => {
  if (actFacts.kind === 'unknown') return null;
  const [first] = action.intents(actFacts.value);
  return first
    ? { ...first.preconditions, ...(action.creates && { object: action.creates(actFacts.value) }) }
    : null;
};

/** Runs plans and drives their records; one per process. */
export class Executor {
  readonly #ports: ExecutionPorts;
  readonly #options: ExecutionOptions;
  readonly #actions: readonly Action[];
  readonly #running = new Map<string, Promise<DriveEnd>>();

  constructor(
    ports: ExecutionPorts,
    options: ExecutionOptions,
    actions: readonly Action[] = registered,
  ) {
    this.#ports = { jobs: new JobReader(), ...ports };
    this.#options = options;
    this.#actions = actions;
  }

  /** Admits a plan. It waits for no effect, and for other plans only once this one has passed the guards. */
  submit(plan: Plan): Promise<Submission> {
    return this.#admit(plan, false);
  }

  check(plan: Plan): Promise<Submission> {
    return this.#admit(plan, true);
  }

  async #admit(plan: Plan, isOnlyCheck: boolean): Promise<Submission> {
    const ports = this.#ports;
    const action = this.#action(plan.step.action, plan.rule, isLeakPlan(plan));
    if (action === undefined) {
      const { facts } = await gather({ plan, recordName: null, action }, ports, this.#options);
      const missing = `the action ${plan.step.action}: this version does not have it`;
      return { kind: 'refused', verdict: { kind: 'Unknown', missing }, facts, retryAfterMs: null };
    }
    const { namespace } = plan.target.pod;
    const epoch = ports.leadership.epoch(namespace);
    const cluster = this.#fenced(epoch ?? Number.NaN, namespace);
    return admitPlan({ ports, options: this.#options, action, cluster, epoch, isOnlyCheck }, plan);
  }

  /**
   * Drives a record to its end. A record is never driven twice at once, and is skipped if this version does not
   * have its action. The process must be the leader. Never rejects.
   */
  drive(record: HealingAction, signal: AbortSignal): Promise<DriveEnd> {
    const { uid, namespace } = record.metadata;
    const present = this.#running.get(uid);
    if (present !== undefined) return present;
    const epoch = this.#ports.leadership.epoch(namespace);
    if (epoch === null) return Promise.resolve({ kind: 'stopped', record });
    const action = this.#action(actionIdOf(record), record.spec.rule, isLeakRule(record));
    if (action === undefined) return Promise.resolve({ kind: 'foreign', record });
    const { analysis, clock, leadership, podsChanged, approvalsChanged, observer } = this.#ports;
    const cluster = this.#fenced(epoch, namespace);
    const shared = { cluster, analysis, clock, leadership, podsChanged, approvalsChanged };
    const { leaseName, installation = leaseName } = leadership;
    const place = admissionPlace(this.#options.operatorNamespace, installation);
    const changes = () => this.#ports.changes?.in(namespace, 0) ?? [];
    const triggerEvidence = () => this.#triggerEvidence(record);
    const ports: DriverPorts = {
      ...shared,
      observer,
      epoch,
      changes,
      withholdsText: () => this.#ports.withholds?.({ ...record.spec.workload, namespace }) === true,
      action: {
        ...action,
        verify: (check) =>
          ifRecoveryFollowed(
            { ...check, changes },
            action.verify({ ...check, changes, triggerEvidence }),
          ),
      },
      readApprovalDecision: (open) =>
        readApprovalDecision(this.#ports, requestOf('healingaction', open), place),
      decide: async (open, admission) => {
        const { gathered, ...decision } = await this.#decideAgain(open, action);
        return admission === undefined || decision.verdict.kind !== 'Pass'
          ? decision
          : {
              ...decision,
              ...(await this.#admitApproved(gathered, action, () => cluster.send(admission))),
            };
      },
    };
    const loading = needsValues(action, record)
      ? withStoredValues(ports, this.#options, record, signal)
      : hasMaskedValues(action, record) && withMaskedValues(ports, record, signal);
    const drive = loading
      ? loading.then((loaded) =>
          loaded === null
            ? ({ kind: 'stopped', record } as const)
            : driveRecord(record, { ...ports, action: loaded }, signal),
        )
      : driveRecord(record, ports, signal);
    const ended = drive.finally(() => this.#running.delete(uid));
    this.#running.set(uid, ended);
    return ended;
  }

  /**
   * Takes over every open record, which a new leader must do first. It may be called again at any time, to find
   * records that a previous leader created late.
   */
  async adopt(namespace?: string): Promise<Adoption> {
    const { leadership, clock } = this.#ports;
    if (namespace !== undefined && leadership.enter !== undefined)
      await leadership.enter(namespace);
    const epoch = leadership.epoch(namespace);
    if (epoch === null) {
      const message =
        leadership.epoch() === null
          ? 'this replica is not the leader'
          : "the HealingActions or the shard's claim on the namespace cannot be read";
      return { kind: 'failed', message };
    }
    const ports = { cluster: this.#fenced(epoch, namespace), clock };
    return adoptOpenRecords(ports, { epoch, holder: leadership.identity }, namespace);
  }

  /**
   * Cleans up a pod that an action marked and that has no record. Returns the verb of the write, or `null` if
   * nothing was done yet.
   */
  async recover({ facts }: ObservedPod): Promise<string | null> {
    const { clock, leadership } = this.#ports;
    const epoch = leadership.epoch(facts.namespace);
    if (epoch === null) return null;
    const ports = { cluster: this.#fenced(epoch, facts.namespace), clock };
    return recoverPod(ports, { facts, actions: this.#actions, isLast: false });
  }

  #action(id: string, rule: Plan['rule'], isForLeak: boolean): Action | undefined {
    const action = this.#actions.find((each) => each.id === id);
    if (rule && isForLeak) return takenForLeak(action, (of) => this.#ports.evidenceOf?.(of) ?? []);
    return rule ? takenByRule(action) : action;
  }

  #triggerEvidence(record: HealingAction): Evidence | null {
    const all = this.#ports.evidenceOf?.(triggerOf(record));
    const own = all?.find((each) => subjectKey(each) === symptomUidOf(record));
    return own ? asFollowedBy(record, own) : null;
  }

  #fenced(epoch: number, namespace: string | undefined): ClusterPort {
    const { cluster, leadership, clock } = this.#ports;
    const deadlineMs = this.#options.writeDeadlineMs;
    return fencedPort({ cluster, leadership, epoch, namespace, clock, deadlineMs });
  }

  /** Resumes the pipeline for a HealingAction that was approved and has passed the guards again. */
  async #admitApproved(
    gathered: GatheredPlan,
    action: Action,
    write: () => Promise<ApiReply>,
  ): Promise<Omit<GuardDecision, 'target'>> {
    const change = changeOf(this.#ports, action, gathered.facts);
    const outcome = await reserveAndRecord(this.#ports, change, async (records) => {
      const reply = isOutdated(gathered, records) ? null : await write();
      return { result: reply, isRecorded: reply?.kind === 'ok' };
    });
    if (outcome.kind === 'refused') return { verdict: verdictOf(outcome.refusal) };
    return outcome.result === null
      ? { verdict: unknownVerdict('the HealingActions of the workload: they have just changed') }
      : { verdict: PASS, admission: outcome.result };
  }

  async #newestEvidence(record: HealingAction): Promise<Evidence | null> {
    if (needsNoTelemetry(record)) return null;
    if (isEndedByTrigger(record) && !isLeakRule(record)) return this.#triggerEvidence(record);
    const { uid, container } = record.spec.target;
    const trigger = triggerOf(record);
    try {
      const { analysis } = this.#ports;
      const { evidence } = await (record.spec.cause.since === undefined
        ? analysis.query({ kind: 'evidence', trigger, podUid: uid, container })
        : analysis.query({ kind: 'symptom', trigger, workloadUid: symptomUidOf(record) }));
      return evidence;
    } catch {
      return null;
    }
  }

  /**
   * Evaluates an existing record again with current facts and evidence. Without firing evidence, as after a
   * restart, guards that need telemetry give Unknown instead of a refusal: the telemetry returns, or `timeout`
   * ends the wait.
   */
  async #decideAgain(
    record: HealingAction,
    action: Action,
  ): Promise<GuardDecision & { readonly gathered: GatheredPlan }> {
    const [parts, ifFiring] = [otherPartsOf(record), firingFor(record)];
    const [own = null, ...others] = await Promise.all(
      // The trigger of a rule fires only for the first workload of a deploy.
      [record, ...parts].map((each) => this.#newestEvidence(record.spec.rule ? record : each)),
    );
    const together = parts.map((part, at) => planOfRecord(part, ifFiring(others[at])));
    const plan = {
      ...planOfRecord(record, ifFiring(own)),
      ...(record.spec.together !== undefined && { together }),
    };
    // A call cycle needs firing evidence about each of its sides.
    const [newest = null] = [...[own, ...others].filter((each) => ifFiring(each) === null), own];
    const params = record.spec.action[action.id];
    const request = { plan, recordName: record.metadata.name, action, params };
    const gathered = await gather(request, this.#ports, this.#options);
    const { evaluate, facts } = changeOf(this.#ports, action, gathered.facts);
    const refusal = evaluate(facts, record.status?.trial && NEXT_POD_GUARDS);
    const ofGuards = refusal === null ? PASS : verdictOf(refusal);
    const decided = { target: firstObject(action, gathered), gathered };
    const isFinal = ofGuards.kind === 'Refuse' && !needsTelemetry(ofGuards);
    const isConfirmed = ifFiring(newest) !== null || (isTrial(record) && isTargetDown(facts));
    if (isConfirmed || isFinal || needsNoTelemetry(record))
      return { ...decided, verdict: ofGuards, decideByMs: decideByMs(record, newest) };
    const verdict =
      isAwaitingApproval(record) && isLeakPlan(plan)
        ? whileLeakIsUnconfirmed(record, gathered.facts, newest)
        : this.#withoutFiring(record, ofGuards, newest);
    return { ...decided, verdict };
  }

  #withoutFiring(record: HealingAction, verdict: Verdict, newest: Evidence | null): Verdict {
    // A later leader may see the signal as cleared only because it has too little data yet.
    const hasSeenFiring =
      record.spec.fencing.epoch === this.#ports.leadership.epoch(record.metadata.namespace);
    const knowsEnough = hasSeenFiring || isAwaitingApproval(record);
    if (knowsEnough && newest !== null && hasCleared(newest)) return signalCleared(newest);
    return verdict.kind === 'Unknown'
      ? verdict
      : unknownVerdict(`firing evidence about ${record.spec.target.name}: telemetry has none now`);
  }
}
