// SPDX-License-Identifier: Apache-2.0
/** Why raising a limit needs approval, and what the request tells the approver. */
import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { nodeUsage } from '../../diagnose/limits/bounds.ts';
import { heapDoubt } from '../../diagnose/limits/objections.ts';
import { RESOURCES } from '../../diagnose/limits/resources.ts';
import { changesTemplate, raisesRequest, resourceOf } from '../../diagnose/limits/target.ts';
import { actedRecently, rolloutRisks } from '../../execute/shared/alone.ts';
import { workAtRisk } from '../../execute/shared/busy-worker.ts';
import { OUTGROWN } from '../../plan/trials.ts';
import { otherExplanations, whyLimitUnproven } from './own-limit.ts';
import type { RaiseLimitFacts } from './params.ts';
import { raisedLimit } from './size.ts';
import { predictRollout } from './template.ts';

/** The symptom, as a clause about the container. The keys are the results of `suspicionOf` in propose.ts. */
const SUSPICION_TEXTS: Readonly<Record<string, string>> = {
  Cpu: 'is at its CPU limit',
  CpuBursts: 'is slow and uses half of its CPU limit or more, so it may be throttled',
  Killed: 'keeps ending with exit code 137 although no probe kills it, which may be an OOM kill',
  Memory: 'keeps being OOM-killed',
  Outgrown: 'keeps being OOM-killed, although it served well at first with its new settings',
  WorkersKilled: 'keeps running but drops connections, as when its worker processes are OOM-killed',
};

/** Why the limit may not be the cause, and what the new one may do to the process and its node. */
export const memoryRisks = (facts: RaiseLimitFacts): Clauses => [
  ...otherExplanations(facts),
  because('UnboundedLimit', heapDoubt(facts, raisedLimit(facts).proposed)?.text),
  because(
    'NodeMemoryUnknown',
    resourceOf(facts) === 'memory' &&
      nodeUsage(facts) === null &&
      "the node's free memory is not known, which needs metrics-server and the chart value `rbac.nodeMetrics`",
  ),
];

/** The request always has a reason: the symptom. It is followed by the planned change, and then by the risks. */
export const whyAsk = (facts: RaiseLimitFacts): Clauses => {
  const { container, target } = facts;
  const resource = resourceOf(facts);
  const { current, proposed } = raisedLimit(facts);
  const what = `${RESOURCES[resource].noun} limit${raisesRequest(facts) ? ' and request' : ''}`;
  const where = changesTemplate(facts)
    ? 'in the pod template, which replaces every pod, and sets it back in the same way if that does not help'
    : `in pod ${target.name}, then in any other pods if that helps, and otherwise sets it back`;
  const change = `${what} from ${current} to ${proposed} ${where}`;
  return [
    because(
      resource === 'memory' ? 'RaisesMemory' : 'RaisesCpu',
      `container ${container} ${SUSPICION_TEXTS[facts.trial?.suspicion ?? RESOURCES[resource].type]}`,
    ),
    { text: `this raises its ${change}`, isPlan: true, effect: `raises the ${change}` },
    because(
      'DataAtRisk',
      changesTemplate(facts) && whyStateful(target) && 'the pods may hold data',
    ),
    ...memoryRisks(facts),
  ];
};

/**
 * The reasons that remain if the policy waives the approval. Only OOM kills that the kubelet reports are evidence
 * enough, because no sender of telemetry can forge them.
 */
export const whyNotAlone = (facts: RaiseLimitFacts): Clauses => {
  const { suspicion } = facts.trial ?? {};
  const isKillReported = suspicion === RESOURCES.memory.type && Boolean(facts.oomKills?.length);
  const earlierRaise = actedRecently(facts).findLast(({ action }) => action === 'raiseLimit');
  const weakEvidence =
    suspicion === OUTGROWN
      ? because('OtherCause', 'a changed setting may be the cause')
      : because('NoContrast', !isKillReported && 'no OOM kill is reported');
  return [
    weakEvidence,
    because('OtherCause', whyLimitUnproven(facts)),
    because(
      'EarlierFix',
      earlierRaise && `HealingAction ${earlierRaise.name} has raised a limit before`,
    ),
    ...(changesTemplate(facts)
      ? [...rolloutRisks(facts, predictRollout(facts)), because('DataAtRisk', workAtRisk(facts))]
      : []),
  ];
};
