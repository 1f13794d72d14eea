// SPDX-License-Identifier: Apache-2.0

import { isActingMode } from '../../api/healing-policy.ts';
import type { Incident } from '../../api/incident.ts';
import { policyUidOf } from '../../api/policy-ref.ts';
import { SYSTEM_KINDS } from '../../api/quorum.ts';
import type { QuorumGroup, QuorumGroupStatus } from '../../api/quorum-group.ts';
import { stepMode } from '../../api/step-mode.ts';
import { isReplacement } from '../../base/domain/actions/action-traits.ts';
import { UNKNOWN_ABILITIES } from '../../theory/replication/abilities.ts';
import type { OperatorSettings } from '../change/watched-facts.ts';
import { modeOf, watchedFacts } from '../change/watched-facts.ts';
import type { GroupClaim } from './claims.ts';
import { withClientAdvice } from './decide/client-advice.ts';
import type { GroupFacts } from './decide/facts.ts';
import { forStep } from './decide/facts.ts';
import { isStarting } from './decide/forming.ts';
import { settled } from './decide/moves.ts';
import { adviceOf, NO_VIEW, observedStatusOf, withProbe } from './decide/view.ts';
import { MemberEvictions } from './evictions.ts';
import { MemberChanges } from './member-changes.ts';
import { MemberClient } from './member-client.ts';
import { type GroupObservation, LeaderTransfers } from './move-leader.ts';
import type { QuorumPorts } from './ports.ts';
import { GroupRecord } from './record.ts';
import { GroupRepairer } from './repairs.ts';
import { ClientSteering } from './steering.ts';

/** The minimum time between the starts of two probes. */
const PROBE_INTERVAL_MS = 1_000;
/** The interval while the group cannot be probed: each wrong password costs a member much CPU. */
const UNREACHABLE_INTERVAL_MS = 5_000;

/** The other groups of the namespace. */
export interface NeighborGroups {
  /** Names the groups that are partitioned. */
  cut(): readonly string[];
  /** Reserves the next turn to probe, and returns how long it is until then. */
  waitMs(): number;
}

/**
 * Watches one group. Each step probes its members, settles what was sent before, and lets each action propose a change:
 * a fence or reload first, then a leader transfer, then a repair, then `steer` and its eviction.
 */
export class GroupWatcher {
  /** The controller keeps this up to date. */
  claim: GroupClaim;
  view = NO_VIEW;
  readonly record: GroupRecord;
  readonly #ports: QuorumPorts;
  readonly #options: OperatorSettings;
  readonly #members: MemberClient;
  readonly #changes: MemberChanges;
  readonly #transfers: LeaderTransfers;
  readonly #repairs: GroupRepairer;
  readonly #steering: ClientSteering;
  readonly #evictions: MemberEvictions;
  readonly #neighbors: NeighborGroups;
  /** Once false, it stays so. */
  #isForming: boolean;

  constructor(
    ports: QuorumPorts,
    options: OperatorSettings,
    claim: GroupClaim,
    neighbors: NeighborGroups,
  ) {
    this.claim = claim;
    this.record = new GroupRecord(ports);
    this.#ports = ports;
    this.#options = options;
    this.#members = new MemberClient(ports);
    this.#changes = new MemberChanges(ports, this.record, this.#members);
    this.#transfers = new LeaderTransfers(ports, this.record, this.#members);
    this.#repairs = new GroupRepairer(ports, this.record, this.#members);
    this.#steering = new ClientSteering(ports, this.record);
    this.#evictions = new MemberEvictions(ports, this.record);
    this.#neighbors = neighbors;
    const { namespace, uid } = claim.workload.ref;
    const stored = ports.state.groups(namespace).find(({ spec }) => spec.workload.uid === uid);
    this.#isForming = stored?.status === undefined || stored.status.forming === true;
  }

  /** Goes on until the signal aborts. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#ports;
    while (!signal.aborted) {
      const waitMs = this.#neighbors.waitMs();
      if (waitMs > 0) await clock.sleep(waitMs, signal);
      if (signal.aborted) break;
      const { course, sight } = this.view;
      const pause = clock.sleep(
        course.isSteady && sight.doubt !== null ? UNREACHABLE_INTERVAL_MS : PROBE_INTERVAL_MS,
        signal,
      );
      await this.#step(signal).catch((error: unknown) => {
        log.error('a quorum group could not be probed', {
          entity: this.claim.workload.ref.name,
          error: String(error),
        });
      });
      await pause;
    }
    this.#members.close();
  }

  async #probe(signal: AbortSignal): Promise<void> {
    const { clock, state } = this.#ports;
    const sight = await this.#members.probe(this.claim, signal);
    const { workload } = this.claim;
    this.#isForming &&= isStarting(
      workload,
      state.podsOf(workload.ref.uid).map(({ facts }) => facts),
      clock.wallMs(),
    );
    const time = { nowMs: clock.wallMs(), probedMs: clock.monoMs() };
    this.view = withProbe(this.view, sight, time, this.#isForming);
  }

  #facts(): GroupFacts {
    const { state } = this.#ports;
    const { policy, workload } = this.claim;
    const snapshot = watchedFacts(this.#ports, this.#options, this.claim);
    return {
      policy,
      workload,
      snapshot,
      nowMs: snapshot.nowMs,
      mode: modeOf(this.#ports, this.#options, policy),
      pods: state.podsOf(workload.ref.uid).map(({ facts }) => facts),
      alsoPartitioned: this.#neighbors.cut(),
      incidents: state.incidents(workload.ref.namespace).filter((each) => this.#mayRestart(each)),
    };
  }

  /** A restart that is only simulated must not cause a real leader transfer. */
  #mayRestart(incident: Incident): boolean {
    const { policy, workload } = this.claim;
    if (
      incident.spec.subject.workload.uid !== workload.ref.uid ||
      incident.status?.closedAt !== undefined
    )
      return false;
    const acts = (each: typeof policy, action: string): boolean =>
      isActingMode(stepMode(modeOf(this.#ports, this.#options, each), each, action));
    const owner = this.#ports.state
      .policies()
      .find(({ metadata }) => metadata.uid === policyUidOf(incident));
    const replacement = owner?.spec.actions.flatMap(Object.keys).find(isReplacement) ?? '';
    return owner !== undefined && (acts(owner, replacement) || !acts(policy, 'moveLeader'));
  }

  async #step(signal: AbortSignal): Promise<void> {
    await this.#probe(signal);
    if (signal.aborted) return;
    const group = await this.record.open(this.claim.workload.ref);
    const current = () => ({ claim: this.claim, view: this.view, facts: this.#facts(), signal });
    if (group === null) {
      await this.#changes.settle(current(), []);
      return this.#steering.returnOnly(this.view, forStep(this.#facts(), 'steer'));
    }
    const observed = (): GroupObservation => ({ group, ...current() });
    const seen = observed();
    const seenBy = (action: string, at = seen) => ({ ...at, facts: forStep(at.facts, action) });
    const settledStatus = await this.#changes.step(seen, this.#statusOf(group, seen.facts));
    const status =
      settledStatus?.phase === 'Watching'
        ? await this.#transfers.step(seenBy('moveLeader'), settledStatus, () =>
            this.#probe(signal).then(() => seenBy('moveLeader', observed())),
          )
        : settledStatus;
    if (status === null) return;
    const isRepairable = SYSTEM_KINDS[seen.claim.target.system] === 'consensus';
    const unwritten = await this.#steering.step(
      seenBy('steer'),
      isRepairable ? await this.#repairs.step(seen, status) : status,
    );
    const last = unwritten && (await this.#evictions.step(seenBy('steer'), unwritten));
    if (last !== null) await this.record.write(last);
  }

  /** What the probe shows, with the earlier transfers settled. The phase is Watching unless a transfer has to wait. */
  #statusOf({ status: before }: QuorumGroup, { mode, nowMs }: GroupFacts): QuorumGroupStatus {
    const { view } = this;
    const moves = (before?.moves ?? []).map((each) => settled(each, view, nowMs));
    const seen = {
      ...(before?.writable && UNKNOWN_ABILITIES),
      ...observedStatusOf(view, before?.repair?.state === 'Running'),
      forming: this.#isForming || undefined,
      discovered: this.claim.isDiscovered,
      mode,
      moves,
      steered: before?.steered,
      memberChanges: before?.memberChanges,
      ...withClientAdvice(adviceOf(view, before), view, this.claim.workload.ref),
      repair: before?.repair,
      repairsStarted: before?.repairsStarted,
    };
    // A request for approval outlasts a flicker of the evidence, and its decision lasts until the partition heals.
    if (before?.phase === 'AwaitingApproval' && !view.course.isSteady)
      return { ...before, ...seen };
    const isCalm = seen.verdict === 'Healthy' && view.course.isSteady;
    const isDecided = before?.approval?.decision !== undefined && !isCalm;
    return {
      ...seen,
      phase: moves.some(({ outcome }) => outcome === 'Pending') ? 'Moving' : 'Watching',
      ...(isDecided && { approval: before.approval }),
    };
  }
}
