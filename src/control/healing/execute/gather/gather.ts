// SPDX-License-Identifier: Apache-2.0
/**
 * Reads everything that a decision needs into one snapshot of facts. The executor calls `gather` before it records a
 * plan, and again before the first write. No guard runs here: a failed read becomes an unknown fact, on which the
 * guards refuse.
 *
 * common-reads.ts reads what every action needs. `gatherOne` adds what only the plan's action reads, lets the action
 * choose a variant (preview.ts), and works out whether it needs approval (approval.ts).
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import { type Fact, known } from '../../../../base/domain/actions/fact.ts';
import { summarise } from '../../../../kubernetes/objects/healing-action.ts';
import { whyWaiversUnchecked } from '../../../change/approval/waiver-author.ts';
import { bothFacts, mapFact, sharingReads } from '../../../gather/reads.ts';
import { readSources } from '../../../gather/sources.ts';
import type { GatheredFacts } from '../../../safety/gathered-facts.ts';
import { deployFacts } from '../../actions/undo/reads/deploy.ts';
import { withJobRuns, withServingState } from '../../actions/undo/reads/hooks.ts';
import { readRevertFacts, withOtherWorkloads } from '../../actions/undo/reads/revert.ts';
import { oomKillsOf } from '../../diagnose/limits/oom-kills.ts';
import { changesAround } from '../../diagnose/release/changes.ts';
import type { ActionFacts } from '../action.ts';
import type { ExecutionOptions, ExecutionPorts } from '../executor-ports.ts';
import { type GatherRequest, gatherActionFacts, withOwnReads } from './action-facts.ts';
import { gatherApproval } from './approval.ts';
import { basisOfPlan } from './basis.ts';
import { withClaimUsers } from './claim-users.ts';
import { gatherClues } from './clues.ts';
import { readAll } from './common-reads.ts';
import { faultyPodOf } from './faulty-pod.ts';
import { type ActionPreview, previewAction, resolveAndPreview } from './preview.ts';

/** The facts for the guards, and the namespace's HealingActions in full (`facts` has only their summaries). */
export interface GatheredPlan {
  readonly facts: GatheredFacts;
  readonly records: Fact<readonly HealingAction[]>;
  /** The action's input before it chose a variant: the reads and the policy's parameters. */
  readonly input: Fact<ActionFacts>;
  readonly preview: ActionPreview;
  /** One snapshot for each plan of `plan.together`. */
  readonly together: readonly GatheredPlan[];
}

/**
 * Builds the snapshot of one plan.
 * @param others the snapshots of the plans in `plan.together`, which are read at the same time
 */
const gatherOne = async (
  request: GatherRequest,
  others: readonly Promise<GatheredPlan>[],
  ports: ExecutionPorts,
  options: ExecutionOptions,
): Promise<GatheredPlan> => {
  const { plan, recordName, action } = request;
  // This may wait for logs, so it comes before the facts that must be fresh.
  const fromClues = await gatherClues(ports, request);
  const [{ rawTarget, surroundings, records, ...read }, revertFacts] = await Promise.all([
    readAll(request, ports, options),
    action?.withValues && readRevertFacts(ports, options, request),
  ]);
  const basis = basisOfPlan(plan, read.cause.kind === 'known' ? read.cause.value : null);
  const sources = await readSources(ports, basis, plan.diagnosis.evidence.measures);
  const together = await Promise.all(others);
  const nowMs = ports.clock.wallMs();

  // Build the action's input: the common facts, then the context, then the action's own reads.
  const common = gatherActionFacts(request, { ...read, rawTarget, surroundings, records, nowMs });
  const context = {
    argocd: options.argocd,
    ...fromClues,
    // Prefer the group that the guard `quorum` sees. If that is unknown, the guard refuses anyway.
    isQuorumGroup:
      (read.invariantInputs.kind === 'known'
        ? read.invariantInputs.value.group
        : ports.group?.(plan.target.workload.uid)) !== undefined,
    inGit: ports.inGit?.(plan.target.workload.namespace, plan.incident),
    deploy: deployFacts(ports, plan, records),
    areAlertsTrusted: options.areAlertsTrusted,
    isPrometheusTrusted: options.isPrometheusTrusted,
    together: together.flatMap(({ input }) => (input.kind === 'known' ? [input.value.target] : [])),
  };
  const withRevert = revertFacts
    ? bothFacts(common, revertFacts, (facts, revert) => ({ ...facts, revert }))
    : common;
  const withContext = bothFacts(withRevert, sources, (facts, ofTelemetry) => ({
    ...facts,
    sources: ofTelemetry,
    cpu: facts.target.containers.flatMap(
      ({ name }) => ports.metrics.cpu?.(facts.target.uid, name) ?? [],
    ),
    oomKills: oomKillsOf(facts, ports.metrics),
    faultyPod: faultyPodOf(ports, facts, read.cause),
    configMapReads: ports.changes?.configMapReads(facts.workload.ref),
    ...context,
    changes: changesAround(ports.changes, facts),
  }));
  const withReads = await withJobRuns(ports, await withOwnReads(ports, action, withContext));
  const withClaims = await withClaimUsers(ports, action, withReads);
  const input = withServingState(withOtherWorkloads(withClaims, together));

  // Choose the variant, unless an existing record has fixed it, and check whether it needs approval.
  const hasNoRecord = request.params === undefined;
  const choose = hasNoRecord ? resolveAndPreview : previewAction;
  const preview = choose(action, input);
  const { wait = null, ...approval } = await gatherApproval(request, {
    records,
    input,
    chosen: preview.actFacts,
    whyUnchecked: () => whyWaiversUnchecked(ports, options.operatorNamespace, read.policy),
  });

  const facts: GatheredFacts = {
    nowMs,
    plan,
    recordName,
    ...read,
    operatorNamespace: options.operatorNamespace,
    allowedProviderNamespaces: options.allowedProviderNamespaces,
    operatorMaxMode: options.operatorMaxMode,
    leadership: known(
      { mayWrite: ports.leadership.mayWrite(plan.target.pod.namespace) },
      nowMs,
      'lease',
    ),
    records: mapFact(records, (all) => all.map(summarise)),
    charges: ports.ledger.charges(plan.target.pod.namespace),
    ...(ports.isDeadlockVictim?.(plan.target.workload.uid) && { isDeadlockVictim: true }),
    restartCheck:
      plan.trial &&
      ports.findingsOf?.(plan.target.workload.namespace, plan.incident)?.reportedCause?.restart
        ?.check,
    platformCause: ports.platformCause?.(plan.target.workload.uid),
    predicted: preview.predicted,
    objection: mapFact(preview.objection, (objection) => objection ?? wait),
    ...approval,
    ...(plan.together !== undefined && { together: together.map((each) => each.facts) }),
  };
  return { facts, records, input, preview, together };
};

/**
 * Reads everything that the guards may look at. Never rejects; `nowMs` is taken after the reads,
 * so that no fact looks younger than it is.
 */
export const gather = async (
  request: GatherRequest,
  ports: ExecutionPorts,
  options: ExecutionOptions,
): Promise<GatheredPlan> => {
  const { plan, recordName, action } = request;
  const { together: others = [], ...first } = plan;
  // Only a revert has `withValues`. Its workloads all need the same objects, so they share their reads.
  const readPorts = action?.withValues && others.length > 0 ? sharingReads(ports) : ports;
  const together = others.map((other) => {
    // Each plan lists all the others in its own `together`.
    const rest = [first, ...others.filter((each) => each !== other)];
    const otherPlan = { ...other, together: rest };
    return gatherOne({ plan: otherPlan, recordName, action }, [], readPorts, options);
  });
  return gatherOne(request, together, readPorts, options);
};
