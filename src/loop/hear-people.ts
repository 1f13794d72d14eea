// SPDX-License-Identifier: Apache-2.0
/** Mode Approve for records that last: an answer counts for the terms that were asked about, and for no others. */

import { APPROVAL_TIMEOUT } from '../api/healing-policy.ts';
import type { ReplicaHoldStatus } from '../api/replica-hold.ts';
import type { ObjectMeta } from '../api/scalars.ts';
import { durationMs } from '../domain/duration.ts';
import { hashName } from '../domain/hash-name.ts';
import { admissionPlace } from '../execute/approval/admission-policy.ts';
import { askPeople } from '../execute/approval/ask-people.ts';
import type { ScalingFacts } from '../plan/scaling/facts.ts';
import type { LoopPorts } from './ports.ts';

/** How the approval stands. */
interface Heard {
  readonly approval: ReplicaHoldStatus['approval'];
  /** What is asked of a person; `null`: nothing. */
  readonly question: string | null;
}

/** Asks about terms that nobody has answered yet, and reads the answer. */
export const hearPeople = async (
  ports: LoopPorts,
  {
    metadata,
    status,
  }: { readonly metadata: ObjectMeta; readonly status?: Pick<ReplicaHoldStatus, 'approval'> },
  {
    mode,
    policy,
    nowMs,
    operatorNamespace,
  }: Pick<ScalingFacts, 'mode' | 'policy' | 'nowMs' | 'operatorNamespace'>,
  subject: Readonly<Record<'kind' | 'what' | 'terms', string>>,
): Promise<Heard> => {
  if (mode !== 'Approve') return { approval: undefined, question: null };
  const terms = hashName('terms', [subject.terms]);
  const asked = status?.approval?.terms === terms ? status.approval : undefined;
  if (asked?.decision !== undefined) return { approval: asked, question: null };
  const how = `to approve ${subject.what}: kubectl homeostat approve ${subject.kind}/${metadata.name} -n ${metadata.namespace}`;
  const anew = {
    terms,
    // The API server tells the time of an approval in whole seconds.
    since: new Date(nowMs - (nowMs % 1_000)).toISOString(),
    deadline: new Date(
      nowMs + durationMs(policy.spec.approval?.timeout ?? APPROVAL_TIMEOUT),
    ).toISOString(),
  };
  if (asked === undefined) return { approval: anew, question: how };
  const approval = nowMs > Date.parse(asked.deadline) ? anew : asked;
  if (!ports.state.approvals().some(({ spec }) => spec.actionRef.uid === metadata.uid))
    return { approval, question: how };
  const place = admissionPlace(operatorNamespace, ports.leadership.leaseName);
  const said = await askPeople(ports, { metadata, status: { approval: asked } }, place);
  if (said.kind === 'nothing')
    return { approval, question: said.problem === '' ? how : `${said.problem}; ${how}` };
  const decision = said.kind === 'approved' ? 'Approve' : 'Reject';
  return {
    approval: { ...asked, decision, name: said.name, approver: said.approver },
    question: null,
  };
};
