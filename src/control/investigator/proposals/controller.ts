// SPDX-License-Identifier: Apache-2.0
/**
 * Answers HealingProposals. `tasks` writes their status and deletes old ones. `afterLadder` submits the fix of one that
 * waits, inside the pass of its Incident, so that it never runs ahead of a fix of Homeostat's own. All that lasts is in
 * the proposals and their HealingActions, so a new leader goes on where the last one stopped.
 */

import {
  type HealingProposal,
  type HealingProposalStatus,
  isSettled,
  PROPOSALS,
} from '../../../api/healing-proposal.ts';
import { asking } from '../../../base/domain/actions/healing.ts';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { Task } from '../../../base/domain/runtime/tasks.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import {
  isSameStatus,
  withoutNumbers,
  writeStatus,
} from '../../../kubernetes/client/write-status.ts';
import { admissionPlace, proposerPolicy } from '../../change/approval/admission-policy.ts';
import { readAdmission } from '../../change/approval/read-decision.ts';
import type { ActionRunner } from '../../healing/execute/action-runner.ts';
import { TRANSIENT_REASONS } from '../../healing/execute/protocol/approval.ts';
import { Submissions } from '../../healing/execute/submissions.ts';
import type { AfterLadder, PlannedFault } from '../../healing/plan/model-requests.ts';
import { Refusals, refusalKey } from '../../healing/plan/refusals.ts';
import type { HealingOptions, HealingPorts } from '../../healing/ports.ts';
import { proposalsFor } from '../../incidents/model-notes.ts';
import { deletion } from '../../incidents/retention.ts';
import type { MenuFix } from '../menu/menu.ts';
import { type Obstacle, offerFor } from './plans.ts';
import { type ReviewFacts, refused, review, waiting } from './review.ts';

const RETRY_MS = 10_000;
/** Without its Incident, or beyond the limit, a proposal stays only for its proposer to read the result. */
const KEPT_MS = { usually: durationMs('168h'), briefly: durationMs('1h') } as const;

const NO_FAULT: Obstacle = {
  reason: 'NoData',
  message: 'the Incident has no symptom of its own at the moment',
  mayEnd: true,
};

export class ProposalController {
  readonly #ports: HealingPorts;
  readonly #options: HealingOptions;
  readonly #runner: ActionRunner;
  /** The last attempt of each proposal that is not settled, by uid. It has no status if it has led to an action. */
  readonly #attempts = new Map<
    string,
    { atMs: MonoMs; status: HealingProposalStatus | undefined }
  >();

  constructor(ports: HealingPorts, options: HealingOptions, runner: ActionRunner) {
    this.#ports = ports;
    this.#options = options;
    this.#runner = runner;
  }

  tasks(): readonly Task[] {
    const { state, cluster } = this.#ports;
    const unsettled = state.proposals().filter((each) => !isSettled(each));
    const uids = new Set(unsettled.map(({ metadata }) => metadata.uid));
    for (const uid of this.#attempts.keys()) if (!uids.has(uid)) this.#attempts.delete(uid);
    const expired = state.proposals().filter((each) => isSettled(each) && this.#isExpired(each));
    return [
      ...unsettled.map((each) => ({
        namespace: each.metadata.namespace,
        run: () => this.#answer(each),
      })),
      ...expired.map(({ metadata }) => ({
        namespace: metadata.namespace,
        run: async () => void (await cluster.send(deletion(PROPOSALS.resource, metadata))),
      })),
    ];
  }

  /** Tries one proposal at most, and the next only once the watch has had time to show the action of the last. */
  readonly afterLadder: AfterLadder = async (incident, fault, signal) => {
    const { state, clock } = this.#ports;
    const all = proposalsFor(incident, state.proposals(incident.metadata.namespace));
    const attemptOf = ({ metadata }: HealingProposal) => this.#attempts.get(metadata.uid);
    const isRecent = (each: HealingProposal): boolean =>
      clock.monoMs() - (attemptOf(each)?.atMs ?? -Infinity) < RETRY_MS;
    if (all.some((each) => isRecent(each) && attemptOf(each)?.status === undefined)) return;
    // `Waiting` shows that the proposer was checked.
    for (const proposal of all.filter((each) => each.status?.result === 'Waiting')) {
      const isOver = attemptOf(proposal)?.status?.result === 'Refused';
      const fix =
        isOver || isRecent(proposal) ? undefined : review(proposal, this.#factsOf(proposal)).fix;
      if (fix === undefined) continue;
      const obstacle = fault ? await this.#submit(proposal, fix, fault, signal) : NO_FAULT;
      const status =
        obstacle && (obstacle.mayEnd ? waiting : refused)(obstacle.reason, obstacle.message);
      this.#attempts.set(proposal.metadata.uid, { atMs: clock.monoMs(), status });
      return;
    }
  };

  /** Returns `undefined` if the fix has a HealingAction now. */
  async #submit(
    { metadata, spec }: HealingProposal,
    fix: MenuFix,
    fault: PlannedFault,
    signal: AbortSignal,
  ): Promise<Obstacle | undefined> {
    const offer = offerFor(fix, fault, this.#ports.remedies);
    if ('reason' in offer) return offer;
    const proposal = { name: metadata.name, proposer: spec.proposer };
    const [plan, ...later] = offer.plans.map((each) => ({ ...asking(each, 'Proposed'), proposal }));
    if (plan === undefined) return NO_FAULT;
    // The refusals are kept apart from the ladder's, which delay its plans and lead to pull requests.
    const refusals = new Refusals();
    const submissions = new Submissions(this.#ports, { refusals, runner: this.#runner });
    if (await submissions.submit(offer.policy, plan, signal, later)) return undefined;
    const { reason, message } = refusals.of(refusalKey(plan)) ?? NO_FAULT;
    return { reason, message, mayEnd: TRANSIENT_REASONS.has(reason) };
  }

  async #answer(proposal: HealingProposal): Promise<void> {
    const { cluster, log } = this.#ports;
    const { metadata, status: before } = proposal;
    const { fix, ...reviewed } = review(proposal, this.#factsOf(proposal));
    const isUnchecked = before === undefined && reviewed.result !== 'Refused';
    const unproven = isUnchecked ? await this.#whyUnproven(proposal) : undefined;
    const attempted = fix && this.#attempts.get(metadata.uid)?.status;
    const status = unproven ? refused('ProposerUnchecked', unproven) : (attempted ?? reviewed);
    // A countdown in a message is no reason to write.
    const gist = (each: HealingProposalStatus) => ({
      ...each,
      message: withoutNumbers(each.message ?? ''),
    });
    if (before !== undefined && isSameStatus(gist(before), gist(status))) return;
    const { kind } = await writeStatus(cluster, PROPOSALS.resource, proposal, status);
    if (kind !== 'ok') return;
    log.info('a HealingProposal was processed', {
      entity: `${metadata.namespace}/${metadata.name}`,
      reason: status.verdict ?? status.result,
      detail: status.message ?? '',
    });
  }

  /** A proposer who could give another name could approve their own proposal. */
  async #whyUnproven({ metadata }: HealingProposal): Promise<string | undefined> {
    const { leaseName, installation = leaseName } = this.#ports.leadership;
    const { place, specs } = proposerPolicy(
      admissionPlace(this.#options.operatorNamespace, installation),
    );
    const read = await readAdmission(this.#ports, place, specs);
    if (read.kind === 'unknown')
      return `no proposal counts while this cannot be read: ${read.missing}`;
    if (read.value.kind === 'notInForce')
      return `no proposal counts: ${read.value.problem}; install it with the chart or the manifests of this version`;
    return Date.parse(metadata.creationTimestamp) >= read.value.sinceMs
      ? undefined
      : 'it was created before the current admission policy took effect: propose again';
  }

  #incidentOf({ metadata, spec }: HealingProposal) {
    return this.#ports.state
      .incidents(metadata.namespace)
      .find((each) => each.metadata.uid === spec.incidentRef.uid);
  }

  #isExpired(proposal: HealingProposal): boolean {
    const ageMs = this.#ports.clock.wallMs() - Date.parse(proposal.metadata.creationTimestamp);
    if (ageMs < KEPT_MS.briefly) return false;
    return (
      ageMs > KEPT_MS.usually ||
      proposal.status?.reason === 'TooMany' ||
      !this.#incidentOf(proposal)
    );
  }

  /** Without the policy, the menu has all that any reader's has. A missing step then shows when the fix is planned. */
  #factsOf(proposal: HealingProposal): ReviewFacts {
    const { state, clock } = this.#ports;
    const { namespace } = proposal.metadata;
    return {
      incident: this.#incidentOf(proposal),
      workloads: state.workloads(namespace).map((workload) => ({
        workload,
        pods: state.podsOf(workload.ref.uid).map(({ facts }) => facts),
      })),
      actions: state.actions(namespace),
      proposals: state.proposals(namespace),
      nowMs: clock.wallMs(),
    };
  }
}
