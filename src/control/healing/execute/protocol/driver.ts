// SPDX-License-Identifier: Apache-2.0
/**
 * Performs the requests of the pure protocol (protocol.ts) and feeds the replies back. The executor calls
 * `driveRecord` for each open HealingAction. The driver has no state that must survive a crash: that is all in the
 * HealingAction ("the record").
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Fact } from '../../../../base/domain/actions/fact.ts';
import type {
  ApiReply,
  ApiRequest,
  ClusterPort,
  Leadership,
} from '../../../../base/domain/cluster/cluster.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type {
  Analysis,
  AnalysisAnswer,
  AnalysisQuery,
} from '../../../../base/domain/messages/analysis.ts';
import type { Clock, MonoMs } from '../../../../base/domain/runtime/clock.ts';
import {
  otherPartsOf,
  phaseOf,
  undoesDeploy,
} from '../../../../kubernetes/objects/healing-action.ts';
import type { ApprovalDecision } from '../../../change/approval/decision.ts';
import { bothFacts, mapFact, readList, readObject } from '../../../gather/reads.ts';
import type { SeenWorkload } from '../../../gather/workloads.ts';
import { observeWorkload, readWorkload } from '../../../gather/workloads.ts';
import type { Action } from '../action.ts';
import type {
  DriveEnd,
  ExecutionObserver,
  ExecutionPorts,
  GuardDecision,
} from '../executor-ports.ts';
import { type OverwritePorts, OverwriteWatch } from './overwrite-watch.ts';
import { begin, step } from './protocol.ts';
import { dueIntent } from './record.ts';
import {
  type ClockReading,
  finish,
  type ProtocolReply,
  type ProtocolRequest,
  type ProtocolState,
  type ProtocolTransition,
  type WakeOn,
} from './state.ts';

/** What one drive needs. */
export interface DriverPorts extends Pick<OverwritePorts, 'changes'> {
  /** Sends writes only while this replica is still the leader of {@link DriverPorts.epoch}. */
  readonly cluster: ClusterPort;
  readonly analysis: Pick<Analysis, 'query'>;
  readonly clock: Clock;
  readonly leadership: Leadership;
  readonly epoch: number;
  /** Whether an annotation or label forbids quoting what the pods of the record's workload or namespace print. */
  readonly withholdsText?: () => boolean;
  /** The record's action. */
  readonly action: Action;
  /** Gathers the facts and evaluates the guards again; never rejects. */
  readonly decide: (record: HealingAction, admission?: ApiRequest) => Promise<GuardDecision>;
  /** Reads the approvals of the record; never rejects. */
  readonly readApprovalDecision: (record: HealingAction) => Promise<ApprovalDecision>;
  readonly podsChanged?: ExecutionPorts['podsChanged'] | undefined;
  readonly approvalsChanged?: ExecutionPorts['approvalsChanged'] | undefined;
  readonly observer?: ExecutionObserver | undefined;
}

/** Minimum time between two observations in ms, however often pods change. */
const MIN_OBSERVE_INTERVAL_MS = 250;
/** Pods are listed again after this many ms even without a watch event, in case the watch has stalled. */
const RELIST_MS = 30_000;

interface CachedObservation {
  readonly atMs: MonoMs;
  /** True if a change was reported since, or if there is no watch. */
  isStale: boolean;
  seen?: Fact<SeenWorkload>;
}

const workloadOf = ({ spec, metadata }: HealingAction) => ({
  ...spec.workload,
  namespace: metadata.namespace,
});

/** Lists the workloads that are observed besides the record's own: a trial's client, or the others of a revert. */
const furtherWorkloadsOf = (record: HealingAction): readonly WorkloadRef[] => {
  const { client, callerUid: uid = '' } = record.spec.trial ?? {};
  if (client && record.status?.trial?.stage === 'Comparing')
    return [{ ...workloadOf(record), ...client, uid }];
  if (!undoesDeploy(record)) return [];
  // A revert writes its workloads one after the other, without waiting for any of them in between. So the others need
  // not be observed while the next write goes to a workload. Their paths begin with `/apis/`, unlike those of
  // ConfigMaps and Secrets.
  const writesWorkloadNext = dueIntent(record)?.intent.path.startsWith('/apis/');
  return writesWorkloadNext ? [] : otherPartsOf(record).map(workloadOf);
};

/**
 * Returns whether another deploy has changed an object of the action since it was admitted. A failed read counts as
 * "no", because "yes" would stop the action with only half of its writes sent. That is safe, since each write has its
 * own precondition.
 */
const readRedeployed = async (ports: DriverPorts, record: HealingAction): Promise<boolean> => {
  // The ownership of fields is handed back even after another deploy.
  if (dueIntent(record)?.intent.verb === 'handBack') return false;
  // Timestamps of Kubernetes objects have whole seconds, so a deploy just after the admission may be dated before it.
  const sinceMs = Date.parse(record.status?.admittedAt ?? '') - 1_000;
  const results = (ports.action.deployed ?? []).map(async ({ place, isRedeployed }) => {
    const read = await readObject(ports, place);
    return read.kind === 'known' && isRedeployed(read.value, sinceMs);
  });
  return (await Promise.all(results)).includes(true);
};

/**
 * Observes the workload for one drive, caches the last observation, and ends a wait early when something changes. It
 * subscribes to changes before each read, so that a change during the read still ends the next wait.
 */
class ChangeListener {
  readonly #ports: DriverPorts;
  readonly #signal: AbortSignal;
  #subscription = new AbortController();
  /** Resolves at the first change after `listen`; `null` if there is no watch. */
  #changed: Promise<void> | null = null;
  #observation: CachedObservation = { atMs: 0, isStale: true };

  constructor(ports: DriverPorts, signal: AbortSignal) {
    this.#ports = ports;
    this.#signal = signal;
  }

  /** Renews the subscription; call it before a read. */
  listen({ metadata, spec }: HealingAction, resource: 'pods' | 'approvals'): void {
    this.close();
    this.#subscription = new AbortController();
    const { podsChanged, approvalsChanged } = this.#ports;
    const nextChange = resource === 'pods' ? podsChanged : approvalsChanged;
    const signal = AbortSignal.any([this.#signal, this.#subscription.signal]);
    const scope = resource === 'pods' ? spec.workload.uid : metadata.namespace;
    this.#changed = nextChange?.(scope, signal) ?? null;
  }

  /** Reads the workload, its pods and whatever else the action follows. Renews the subscription and the cache. */
  async observe(record: HealingAction): Promise<ProtocolReply> {
    this.listen(record, 'pods');
    const observation: CachedObservation = {
      atMs: this.#ports.clock.monoMs(),
      isStale: this.#changed === null,
    };
    this.#observation = observation;
    void this.#changed?.then(() => {
      observation.isStale = true;
    });
    const [isRedeployed, first, ...further] = await Promise.all([
      readRedeployed(this.#ports, record),
      observeWorkload(this.#ports, workloadOf(record)),
      ...furtherWorkloadsOf(record).map((each) => observeWorkload(this.#ports, each)),
    ]);
    observation.seen = isRedeployed ? mapFact(first, (seen) => ({ ...seen, isRedeployed })) : first;
    // No watch covers further workloads or the action's own lists, so an observation with them is never reused.
    for (const other of further) {
      observation.isStale = true;
      observation.seen = bothFacts(observation.seen, other, (seen, next) => ({
        ...seen,
        others: [...(seen.others ?? []), next],
      }));
    }
    for (const [name, place] of Object.entries(this.#ports.action.follows?.(record) ?? {})) {
      observation.isStale = true;
      observation.seen = bothFacts(
        observation.seen,
        await readList(this.#ports, place),
        (seen, items) => ({
          ...seen,
          followed: { ...seen.followed, [name]: items },
          isTextWithheld: this.#ports.withholdsText?.() === true,
        }),
      );
    }
    return { kind: 'observation', seen: observation.seen };
  }

  /** Returns the last observation; `null` if the workload or its pods may have changed since. */
  async cached(record: HealingAction): Promise<ProtocolReply | null> {
    const { seen, atMs, isStale } = this.#observation;
    if (isStale || seen?.kind !== 'known' || this.#ports.clock.monoMs() - atMs >= RELIST_MS)
      return null;
    // The subscription reports only changes of pods, so the workload itself has to be read.
    const live = await readWorkload(this.#ports, workloadOf(record));
    const isUnchanged =
      live.kind === 'known' && live.value?.resourceVersion === seen.value.workload?.resourceVersion;
    return isUnchanged ? { kind: 'observation', seen } : null;
  }

  /**
   * Sleeps for `ms`. Unless `wake` is 'time', a change of what was last read ends the sleep early, but not before
   * `MIN_OBSERVE_INTERVAL_MS`.
   */
  async sleep(ms: number, wake: WakeOn): Promise<void> {
    const { clock } = this.#ports;
    if (wake === 'time' || this.#changed === null) return clock.sleep(ms, this.#signal);
    await clock.sleep(Math.min(ms, MIN_OBSERVE_INTERVAL_MS), this.#signal);
    const timer = new AbortController();
    const remainder = clock.sleep(
      ms - MIN_OBSERVE_INTERVAL_MS,
      AbortSignal.any([this.#signal, timer.signal]),
    );
    await Promise.race([remainder, this.#changed]);
    timer.abort('over');
  }

  close(): void {
    this.#subscription.abort('over');
  }
}

const query = async (
  ports: DriverPorts,
  request: AnalysisQuery,
): Promise<AnalysisAnswer | null> => {
  try {
    return await ports.analysis.query(request);
  } catch {
    // The worker is gone: the fact is unknown, which the protocol handles.
    return null;
  }
};

const perform = async (
  ports: DriverPorts,
  state: ProtocolState,
  request: Exclude<ProtocolRequest, { kind: 'done' }>,
  { listener, signal }: { readonly listener: ChangeListener; readonly signal: AbortSignal },
): Promise<ProtocolReply> => {
  const { record } = state;
  switch (request.kind) {
    case 'kube':
      return { kind: 'kube', reply: await ports.cluster.send(request.request, signal) };
    case 'decide': {
      // For the next pod of a trial, the guards get a copy of the record with that pod as its target.
      const spec = { ...record.spec, target: { ...record.spec.target, ...request.nextPod } };
      return {
        kind: 'decision',
        decision: await ports.decide({ ...record, spec }, request.admission),
      };
    }
    case 'readApprovalDecision':
      listener.listen(record, 'approvals');
      return { kind: 'approvals', answer: await ports.readApprovalDecision(record) };
    case 'observe':
      return listener.observe(record);
    case 'query':
      return { kind: 'answer', answer: await query(ports, request.query) };
    case 'wait':
      await listener.sleep(request.ms, request.wake);
      return { kind: 'woken' };
  }
};

const isRecordWrite = (
  request: ProtocolRequest,
): request is { kind: 'kube'; request: ApiRequest } =>
  request.kind === 'kube' && request.request.subresource === 'status';

/**
 * Returns whether a refusal needs manual intervention: a bad request (400), missing credentials or permissions (401,
 * 403), or a status that the schema rejects (422). Other failures are retried silently.
 */
const needsIntervention = (reply: ApiReply): reply is Extract<ApiReply, { kind: 'refused' }> =>
  reply.kind === 'refused' && [400, 401, 403, 422].includes(reply.status);

const notifyObserver = (
  { observer }: DriverPorts,
  before: ProtocolState,
  after: ProtocolState,
  exchange: { readonly request: ProtocolRequest; readonly reply: ProtocolReply },
): void => {
  const { request, reply } = exchange;
  if (isRecordWrite(request) && reply.kind === 'kube' && needsIntervention(reply.reply)) {
    observer?.writeRefused?.(before.record, reply.reply.status, reply.reply.message);
  }
  const previous = phaseOf(before.record);
  if (phaseOf(after.record) !== previous) observer?.phaseChanged?.(after.record, previous);
};

/**
 * Avoids listing the pods after a wait, because the API server scans the whole namespace for that. If the protocol asks
 * for an observation and nothing has changed, it is given the last one. Its next step is accepted only if that is
 * another wait. Otherwise `woken` is returned unchanged, so that every write is based on a fresh observation.
 */
const waitWithCache = async (
  woken: ProtocolTransition,
  listener: ChangeListener,
  now: () => ClockReading,
): Promise<ProtocolTransition> => {
  const cached =
    woken.request.kind === 'observe' ? await listener.cached(woken.state.record) : null;
  const next = cached && step(woken.state, cached, now());
  return next?.request.kind === 'wait' ? next : woken;
};

/**
 * Drives one record until it is terminal, owned by a newer leader or deleted, or until this process's term as
 * leader ends. Never rejects.
 */
export const driveRecord = async (
  record: HealingAction,
  ports: DriverPorts,
  signal: AbortSignal,
): Promise<DriveEnd> => {
  const now = (): ClockReading => ({ wallMs: ports.clock.wallMs(), monoMs: ports.clock.monoMs() });
  const self = { epoch: ports.epoch, holder: ports.leadership.identity, action: ports.action };
  const listener = new ChangeListener(ports, signal);
  const overwrites = new OverwriteWatch(ports);
  let { state, request } = begin(record, self, now());
  try {
    while (request.kind !== 'done') {
      if (signal.aborted || ports.leadership.epoch(record.metadata.namespace) !== ports.epoch) {
        return { kind: 'stopped', record: state.record };
      }
      const reply = await perform(ports, state, request, { listener, signal });
      // If another controller has overwritten the fix, the record ends here, whatever the protocol would do next.
      const ending = await overwrites.after(state.record, reply);
      const next = ending ? finish(state, ending, now()) : step(state, reply, now());
      notifyObserver(ports, state, next.state, { request, reply });
      const hasWaited = request.kind === 'wait' && !signal.aborted;
      ({ state, request } = hasWaited ? await waitWithCache(next, listener, now) : next);
    }
  } finally {
    listener.close();
  }
  if (request.end === 'fenced') ports.observer?.fenced?.(state.record);
  return { kind: request.end, record: state.record };
};
