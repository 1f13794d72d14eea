// SPDX-License-Identifier: Apache-2.0
/** Finds the requests that wait for an approval. */
import { type RequestKind, requestOf } from '../kubernetes/objects/approval-request.ts';
import type { Cluster } from './cluster.ts';
import { KINDS } from './kinds.ts';

/** The kinds that ask for approvals. */
export const ASKING = {
  healingaction: KINDS.actions,
  replicahold: KINDS.holds,
  quorumgroup: KINDS.groups,
} as const;

/**
 * Lists what waits, in one namespace or in all. Only `actions` says whether it could be read: an approver of healing
 * actions need not be allowed to read the other kinds.
 */
export const pendingIn = async (cluster: Cluster, scope: { readonly namespace?: string }) => {
  const list = async (kind: RequestKind) => {
    const fieldSelector = 'status.phase=AwaitingApproval';
    const reading = await cluster.list({ type: ASKING[kind], ...scope, fieldSelector });
    return { reading, requests: reading.items.map((each) => requestOf(kind, each)) };
  };
  const all = await Promise.all([list('healingaction'), list('replicahold'), list('quorumgroup')]);
  return { actions: all[0].reading, requests: all.flatMap(({ requests }) => requests) };
};
