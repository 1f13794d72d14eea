// SPDX-License-Identifier: Apache-2.0
/** What moves the clients that Homeostat cannot: those of a member that it may not evict, or that takes no command. */
import type { QuorumGroupStatus } from '../../../api/quorum-group.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { GroupView } from './view.ts';

type Advice = Pick<QuorumGroupStatus, 'manualSteps' | 'dataRisks'>;

const FOR_ETCD =
  'let them require a leader (`WithRequireLeader` in Go, otherwise the gRPC metadata `hasleader: true`), set a deadline, and connect again after either error';
const FOR_A_PRIMARY =
  'set a timeout for replies, and let them look up the primary and connect again after it';

/** Also after an eviction, because clients that list the members return to the next pod. */
export const withClientAdvice = (
  advice: Advice,
  { sight: { replication }, course: { isSteady, finding } }: GroupView,
  { namespace }: WorkloadRef,
): Advice => {
  const members = finding.about.filter(
    (name) =>
      replication?.progress.members.some((each) => each.name === name && each.isDeposed) ?? true,
  );
  if (!isSteady || finding.verdict !== 'Isolated' || members.length === 0) return advice;
  const step = {
    purpose: `If clients still fail, they keep a connection to ${members.join(', ')}: restart them, and ${replication ? FOR_A_PRIMARY : FOR_ETCD}. The endpoints show where new connections go.`,
    command: `kubectl get endpointslices -n ${namespace}`,
    loses: 'Nothing.',
  };
  return { ...advice, manualSteps: [step, ...(advice.manualSteps ?? [])] };
};
