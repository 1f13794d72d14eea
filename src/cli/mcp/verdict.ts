// SPDX-License-Identifier: Apache-2.0
/** Follows a HealingProposal and its HealingAction. It polls, because the server's connection passes no watch. */
import { z } from 'zod';
import { type HealingProposal, isSettled, PROPOSALS } from '../../api/healing-proposal.ts';
import {
  isApprovedButDelayed,
  isPendingRequest,
  pluginCommand,
  requestOf,
} from '../../kubernetes/objects/approval-request.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import type { Call } from './call.ts';
import { objectName, oneNamespace, tool } from './tool.ts';

const POLL_MS = 1_000;
/** Clients usually give up after a minute, and the last read may take 15 seconds. */
const MAX_WAIT_SECONDS = 40;

const approvalOf = (action: unknown) => {
  if (!isPendingRequest(action) || isApprovedButDelayed(action)) return null;
  const request = requestOf('healingaction', action);
  return {
    request: request.what,
    expires: request.deadline,
    // A proposal that agrees with a request of Homeostat's own only joins it.
    notBy: textAt(action, 'spec', 'proposal', 'proposer'),
    command: pluginCommand(request),
  };
};

const readState = async (cluster: Cluster, name: string) => {
  const { namespace } = cluster;
  const proposal = (await cluster.get(PROPOSALS, { namespace, name })) as HealingProposal | null;
  if (proposal === null)
    throw new Failure(
      EXIT.finding,
      `Namespace ${namespace} has no HealingProposal ${name}: give the \`namespace\` and \`proposal\` that propose returned`,
    );
  const { spec, status } = proposal;
  const action = status?.action
    ? await cluster.get(KINDS.actions, { namespace, name: status.action })
    : null;
  return {
    namespace,
    proposal: name,
    incident: spec.incidentRef.name,
    entry: spec.entry,
    proposer: spec.proposer,
    isFinal: isSettled(proposal),
    result: status?.result ?? 'Waiting',
    verdict: status?.verdict ?? null,
    reason: status?.reason ?? null,
    message: status
      ? (status.message ?? '')
      : 'The operator has not processed it yet. If that lasts, call status to see whether it runs.',
    action: action && {
      name: action.metadata.name,
      phase: textAt(action, 'status', 'phase') || 'Planned',
      waitsFor: textAt(action, 'status', 'approval', 'problem'),
    },
    approval: approvalOf(action),
  };
};

type ProposalState = Awaited<ReturnType<typeof readState>>;

/** Returns the state of a proposal once it is final or `isEnough`, and at the latest after `waitMs`. */
export const watchProposal = async (
  call: Call,
  { namespace, name }: { readonly namespace: string | undefined; readonly name: string },
  waitMs: number,
  isEnough: (state: ProposalState) => boolean = () => false,
): Promise<ProposalState> => {
  const { clock, signal } = call;
  const untilMs = clock.monoMs() + waitMs;
  const cluster = await call.commandLine(namespace).cluster();
  for (;;) {
    const state = await readState(cluster, name);
    if (state.isFinal || isEnough(state) || signal.aborted || clock.monoMs() >= untilMs)
      return state;
    await clock.sleep(POLL_MS, signal);
  }
};

export const waitForVerdict = tool(
  'wait_for_verdict',
  'Waits for the verdict on a proposal, and returns its present state when the time is up. While the result has `approval`, the user must run that command: tell them. Otherwise call again until `isFinal`; verifying a fix can take ten minutes. Only the verdict Effective means that the fix helped. After another one, read a new case file.',
  {
    namespace: oneNamespace,
    proposal: objectName.describe('The `proposal` that propose returned.'),
    seconds: z.int().min(0).max(MAX_WAIT_SECONDS).default(MAX_WAIT_SECONDS),
  },
  ({ namespace, proposal, seconds }, call) =>
    watchProposal(call, { namespace, name: proposal }, 1_000 * seconds),
);
