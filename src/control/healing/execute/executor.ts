// SPDX-License-Identifier: Apache-2.0
/**
 * Carries out the plans of healing, one executor per process. `submit` runs the guards on a plan and stores it as a
 * HealingAction, which this folder calls "the record" (admission.ts). `drive` then carries the record out, one write
 * at a time (protocol/), and has the guards evaluate it again before the first write.
 *
 * Submissions calls `submit`, ActionRunner calls `drive`, and Takeover calls `adopt` when a replica becomes the leader.
 */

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
import { isNearLimit } from '../../../base/domain/evidence/room.ts';
import { requestOf } from '../../../kubernetes/objects/approval-request.ts';
import {
  actionIdOf,
  isAwaitingApproval,
  isLeakRule,
  isStopgapRecord,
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
import { needsValues, withStoredValues } from '../actions/undo/revert/stored-values.ts';
import { withheldEvidence } from '../detect/investigate/withheld.ts';
import { withVerifiedAlerts } from '../plan/rule-alerts.ts';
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
import { decideByMs, isLeakOver, whyKeepRoom } from './leak-request.ts';
import { NodeTurns } from './node-turns.ts';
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

/**
 * Returns whether only the trigger, and not the state of the target's pods, shows if the problem continues. That is so
 * for a rule, whose trigger defines the problem. It is also so for a trial on the backend of an unavailable client,
 * because the pods that are down are the client's.
 */
const isEndedByTrigger = ({ spec }: HealingAction): boolean =>
  spec.rule !== undefined || (spec.trial?.client !== undefined && spec.cause.type === UNAVAILABLE);

/** Returns whether the record can continue without fresh evidence from its trigger. */
const needsNoTelemetry = (record: HealingAction): boolean => {
  // A trial that has begun has its own evidence.
  if (record.status?.trial !== undefined) return true;
  if (isEndedByTrigger(record)) return false;
  // For a revert or an outage, a precondition checks on live objects that the problem continues.
  return undoesDeploy(record) || record.spec.cause.type === UNAVAILABLE;
};

/** Returns the evidence if it shows that the record's problem continues, and otherwise `null`. */
const ifFiring = (
  record: HealingAction,
  evidence: Evidence | null | undefined,
): Evidence | null => {
  if (evidence?.firing !== true) return null;
  if (isNearLimit(evidence) && !isStopgapRecord(record)) return null;
  // A symptom that only callers report is enough for a trial, which finds out whether the fault is in the pods.
  return isTrial(record) || !isReportedByCallers(evidence) ? evidence : null;
};

/** Returns whether a refusal may only be due to missing telemetry, as just after the operator has restarted. */
const needsTelemetry = (verdict: Verdict): boolean =>
  verdict.kind === 'Refuse' &&
  ['StaleData', 'NotCorroborated', 'NotConfident'].includes(verdict.reason);

const signalCleared = ({ summary }: Evidence): Verdict => ({
  kind: 'Refuse',
  reason: 'SignalCleared',
  message: `the action is no longer needed: ${summary}`,
});

/**
 * Returns the verdict for an approval request about a leak whose evidence does not fire at the moment. It is refused
 * only if the memory shows that the leak is over. Otherwise it is Unknown, so the request stays open.
 */
const whileLeakIsUnconfirmed = (
  record: HealingAction,
  { target }: GatheredFacts,
  newest: Evidence | null,
): Verdict => {
  if (target.kind === 'unknown') return unknownVerdict(target.missing);
  const { name, container } = record.spec.target;
  const containerFacts = target.value?.containers.find((each) => each.name === container);
  if (newest !== null && isLeakOver(record, newest, containerFacts?.startedAtMs ?? null))
    return signalCleared(newest);
  return unknownVerdict(
    `telemetry does not show the leak of pod ${name} at the moment, as is usual for a few minutes after the container or the operator has restarted; the ${actionIdOf(record)} follows when it does`,
  );
};

/** The version of the object that the guards have evaluated, or the object that the first write creates. */
const objectOfFirstWrite = (
  action: Action,
  { preview: { actFacts } }: GatheredPlan,
): GuardDecision['target'] => {
  if (actFacts.kind === 'unknown') return null;
  const [first] = action.intents(actFacts.value);
  if (!first) return null;
  return {
    ...first.preconditions,
    ...(action.creates && { object: action.creates(actFacts.value) }),
  };
};

/**
 * Starts to load the values that a record does not store itself. Returns `null` if its action needs none. Otherwise the
 * promise gives the action bound to those values, or `null` if they cannot be read or are lost.
 */
const loadValues = (
  record: HealingAction,
  ports: DriverPorts,
  options: ExecutionOptions,
  signal: AbortSignal,
): Promise<Action | null> | null => {
  if (needsValues(ports.action, record)) return withStoredValues(ports, options, record, signal);
  return hasMaskedValues(ports.action, record) ? withMaskedValues(ports, record, signal) : null;
};

export class Executor {
  readonly #ports: ExecutionPorts;
  readonly #options: ExecutionOptions;
  readonly #actions: readonly Action[];
  readonly #running = new Map<string, Promise<DriveEnd>>();
  readonly #nodeTurns = new NodeTurns();

  constructor(
    ports: ExecutionPorts,
    options: ExecutionOptions,
    actions: readonly Action[] = registered,
  ) {
    this.#ports = ports;
    this.#options = options;
    this.#actions = actions;
  }

  /** Admits a plan. It waits for no effect, and for other plans only once this one has passed the guards. */
  submit(plan: Plan): Promise<Submission> {
    return this.#admit(plan, false);
  }

  /** Runs the guards and the dry run on a plan, but records nothing. */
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
    // NaN equals no epoch, so a replica that is not the leader gets a client that sends no writes.
    const cluster = this.#fenced(epoch ?? Number.NaN, namespace);
    const context = { ports, options: this.#options, action, cluster, epoch, isOnlyCheck };
    return admitPlan({ ...context, nodeTurns: this.#nodeTurns }, plan);
  }

  /**
   * Drives a record to its end. A record is never driven twice at once, and is skipped if this version does not
   * have its action. The process must be the leader. Never rejects.
   */
  drive(record: HealingAction, signal: AbortSignal): Promise<DriveEnd> {
    const { uid, namespace } = record.metadata;
    const running = this.#running.get(uid);
    if (running !== undefined) return running;
    const epoch = this.#ports.leadership.epoch(namespace);
    if (epoch === null) return Promise.resolve({ kind: 'stopped', record });
    const action = this.#action(actionIdOf(record), record.spec.rule, isLeakRule(record));
    if (action === undefined) return Promise.resolve({ kind: 'foreign', record });
    const ports = this.#driverPorts(record, action, epoch);
    const loading = loadValues(record, ports, this.#options, signal);
    const driveLoaded = (loaded: Action | null): DriveEnd | Promise<DriveEnd> =>
      loaded === null
        ? { kind: 'stopped', record }
        : driveRecord(record, { ...ports, action: loaded }, signal);
    const drive = loading === null ? driveRecord(record, ports, signal) : loading.then(driveLoaded);
    const ended = drive.finally(() => this.#running.delete(uid));
    this.#running.set(uid, ended);
    return ended;
  }

  #driverPorts(record: HealingAction, action: Action, epoch: number): DriverPorts {
    const { namespace } = record.metadata;
    const { analysis, clock, leadership, podsChanged, approvalsChanged, observer } = this.#ports;
    const cluster = this.#fenced(epoch, namespace);
    const shared = { cluster, analysis, clock, leadership, podsChanged, approvalsChanged };
    const { leaseName, installation = leaseName } = leadership;
    const place = admissionPlace(this.#options.operatorNamespace, installation);
    const changes = () => this.#ports.changes?.in(namespace, 0) ?? [];
    const triggerEvidence = () => this.#triggerEvidence(record);
    return {
      ...shared,
      observer,
      epoch,
      changes,
      withholdsText: () => this.#ports.withholds?.({ ...record.spec.workload, namespace }) === true,
      action: {
        ...action,
        // Whatever the action, a success against a symptom counts only if the recovery came after the action.
        verify: (check) =>
          ifRecoveryFollowed(
            { ...check, changes },
            action.verify({ ...check, changes, triggerEvidence }),
          ),
      },
      readApprovalDecision: (current) =>
        readApprovalDecision(this.#ports, requestOf('healingaction', current), place),
      decide: async (current, admission) => {
        const { gathered, ...decision } = await this.#decideAgain(current, action);
        // `admission` is the status write that admits an approved record. It is sent only if the guards still pass.
        if (admission === undefined || decision.verdict.kind !== 'Pass') return decision;
        const admitted = await this.#admitApproved(gathered, action, () => cluster.send(admission));
        return { ...decision, ...admitted };
      },
    };
  }

  /**
   * Takes over every open record, which a new leader must do first. It may be called again at any time, to find
   * records that a previous leader created late.
   */
  async adopt(namespace?: string): Promise<Adoption> {
    const { leadership, clock } = this.#ports;
    // A shard must first claim the namespace. Until then it has no epoch there.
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

  /**
   * Looks up an action. For a rule it returns a copy with a rule's guards and verification. Returns `undefined` if this
   * version does not have the action, or if no rule can run it.
   */
  #action(id: string, rule: Plan['rule'], isForLeak: boolean): Action | undefined {
    const action = this.#actions.find((each) => each.id === id);
    if (!rule) return action;
    if (!isForLeak) return takenByRule(action);
    return takenForLeak(action, (trigger) => this.#ports.evidenceOf?.(trigger) ?? []);
  }

  /** Returns the latest evidence of the record's trigger about the workload that had the symptom. */
  #triggerEvidence(record: HealingAction): Evidence | null {
    const evidence = this.#ports
      .evidenceOf?.(triggerOf(record))
      ?.find((each) => subjectKey(each) === symptomUidOf(record));
    return evidence ? withVerifiedAlerts(record, evidence) : null;
  }

  /** Returns a client that sends writes only while this replica is still the leader of `epoch`. */
  #fenced(epoch: number, namespace: string | undefined): ClusterPort {
    const { cluster, leadership, clock } = this.#ports;
    const deadlineMs = this.#options.writeDeadlineMs;
    return fencedPort({ cluster, leadership, epoch, namespace, clock, deadlineMs });
  }

  /**
   * Resumes the pipeline for a HealingAction that was approved and has passed the guards again. `write` admits it. It
   * is not called if the workload's HealingActions have changed since the facts were gathered, and the verdict is then
   * Unknown, so that the guards run again.
   */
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

  /** Returns the latest evidence about the record's problem; `null` if none is needed, or none can be had now. */
  async #newestEvidence(record: HealingAction): Promise<Evidence | null> {
    if (needsNoTelemetry(record)) return null;
    // A leak is measured in one container, so even a rule about it needs the query below.
    if (isEndedByTrigger(record) && !isLeakRule(record)) return this.#triggerEvidence(record);
    const { uid, container } = record.spec.target;
    const trigger = triggerOf(record);
    try {
      const { analysis } = this.#ports;
      // Only a symptom of a whole workload has `since`. Without it, the problem is in one container, as a leak is.
      const isAboutContainer = record.spec.cause.since === undefined;
      const { evidence } = await (isAboutContainer
        ? analysis.query({ kind: 'evidence', trigger, podUid: uid, container })
        : analysis.query({ kind: 'symptom', trigger, workloadUid: symptomUidOf(record) }));
      return evidence && withheldEvidence(evidence, this.#ports.withholds ?? (() => false));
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
    // A part is another pod of a call cycle, or another workload of a revert.
    const parts = otherPartsOf(record);
    const [evidence = null, ...evidenceOfParts] = await Promise.all(
      // The trigger of a rule fires only for the first workload of a deploy, so its parts share that evidence.
      [record, ...parts].map((each) => this.#newestEvidence(record.spec.rule ? record : each)),
    );
    const together = parts.map((part, index) =>
      planOfRecord(part, ifFiring(record, evidenceOfParts[index])),
    );
    const plan = {
      ...planOfRecord(record, ifFiring(record, evidence)),
      ...(record.spec.together !== undefined && { together }),
    };
    // A call cycle needs firing evidence about each of its pods. So the first evidence that does not fire decides, and
    // if all of them fire, the record's own does.
    const notFiring = [evidence, ...evidenceOfParts].filter(
      (each) => ifFiring(record, each) === null,
    );
    const deciding = notFiring.length > 0 ? (notFiring[0] ?? null) : evidence;

    // Run the guards: all of them, or for a trial that has begun only those for its next pod.
    const params = record.spec.action[action.id];
    const request = { plan, recordName: record.metadata.name, action, params };
    const gathered = await gather(request, this.#ports, this.#options);
    const { evaluate, facts } = changeOf(this.#ports, action, gathered.facts);
    const onlyGuards = record.status?.trial && NEXT_POD_GUARDS;
    const refusal = evaluate(facts, onlyGuards);
    const waits = whyKeepRoom(record, evidence);
    const unrefused = waits === null ? PASS : unknownVerdict(waits);
    const guardVerdict = refusal === null ? unrefused : verdictOf(refusal);
    const decided = { target: objectOfFirstWrite(action, gathered), gathered };

    // Their verdict counts if the problem is known to continue, or if telemetry cannot change it.
    const isFinalRefusal = guardVerdict.kind === 'Refuse' && !needsTelemetry(guardVerdict);
    const isConfirmed =
      ifFiring(record, deciding) !== null || (isTrial(record) && isTargetDown(facts));
    if (isConfirmed || isFinalRefusal || needsNoTelemetry(record))
      return { ...decided, verdict: guardVerdict, decideByMs: decideByMs(record, deciding) };
    const verdict =
      isAwaitingApproval(record) && isLeakPlan(plan)
        ? whileLeakIsUnconfirmed(record, gathered.facts, deciding)
        : this.#withoutFiring(record, guardVerdict, deciding);
    return { ...decided, verdict };
  }

  /** Refuses if the signal has certainly cleared. Otherwise the verdict is Unknown, so that the record waits. */
  #withoutFiring(record: HealingAction, verdict: Verdict, newest: Evidence | null): Verdict {
    // The leader that created the record saw the signal fire, so it can trust that it has cleared. A later leader may
    // see it as cleared only because it has too little data yet, so it ends only a request that still awaits approval.
    const hasSeenFiring =
      record.spec.fencing.epoch === this.#ports.leadership.epoch(record.metadata.namespace);
    const knowsEnough = hasSeenFiring || isAwaitingApproval(record);
    if (knowsEnough && newest !== null && hasCleared(newest)) return signalCleared(newest);
    return verdict.kind === 'Unknown'
      ? verdict
      : unknownVerdict(`firing evidence about ${record.spec.target.name}: telemetry has none now`);
  }
}
