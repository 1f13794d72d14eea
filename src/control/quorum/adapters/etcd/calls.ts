// SPDX-License-Identifier: Apache-2.0
// The requests to etcd. Its gateway writes 64-bit numbers as decimal strings and omits what is zero, false or empty;
// its metrics write the same IDs in hexadecimal.
import { z } from 'zod';
import type {
  CommitProof,
  MemberChange,
  MemberId,
  Membership,
  MemberView,
  PeerMetrics,
} from '../../../../base/domain/evidence/quorum.ts';
import type { EtcdCall } from './gateway.ts';

const uint64 = z
  .string()
  .regex(/^\d{1,20}$/)
  .transform(BigInt);
const count = uint64.default(0n);
const identity = uint64.transform((id) => id.toString(16));
const header = z.object({ cluster_id: identity, member_id: identity, raft_term: count });

/** Reads the status, from the member's local state. */
export const STATUS: EtcdCall<MemberView> = {
  path: '/v3/maintenance/status',
  body: {},
  answer: z
    .object({
      header,
      leader: identity.default('0'),
      raftTerm: count,
      raftIndex: count,
      raftAppliedIndex: count,
      version: z.string().max(64).optional().catch(undefined),
    })
    .transform((status) => ({
      clusterId: status.header.cluster_id,
      id: status.header.member_id,
      ...(status.leader === '0' ? {} : { leader: status.leader }),
      term: status.raftTerm,
      commitIndex: status.raftIndex,
      appliedIndex: status.raftAppliedIndex,
      version: status.version,
    })),
};

const member = z
  .object({
    ID: identity,
    name: z.string().max(253).default(''),
    isLearner: z.boolean().default(false),
    peerURLs: z.array(z.string().max(512)).max(16).default([]),
  })
  .transform(({ ID, peerURLs, ...rest }) => ({ id: ID, peerUrls: peerURLs, ...rest }));

/** Lists the members, from the member's local state. A member that has never started has no name. */
export const MEMBERS: EtcdCall<Membership> = {
  path: '/v3/cluster/member/list',
  body: {},
  answer: z
    .object({ header, members: z.array(member).min(1) })
    .refine(({ members }) => new Set(members.map(({ id }) => id)).size === members.length)
    .transform((list) => ({ clusterId: list.header.cluster_id, members: list.members })),
};

/** Counts one key, which need not exist: no value leaves the database. */
export const LINEARIZABLE_READ: EtcdCall<CommitProof> = {
  path: '/v3/kv/range',
  body: { key: btoa('health'), count_only: true },
  answer: z.object({ header }).transform((read) => ({
    clusterId: read.header.cluster_id,
    by: read.header.member_id,
    term: read.header.raft_term,
  })),
};

/** The value is above 1 on a member that has received a snapshot: etcd then counts its peers again. */
const ACTIVE =
  /^etcd_network_active_peers\{Local="([0-9a-f]{1,16})",Remote="([0-9a-f]{1,16})"\} (\d{1,3})\n/gm;
const RECEIVED =
  /^etcd_network_peer_received_bytes_total\{From="([0-9a-f]{1,16})"\} (\d{1,20}(?:\.\d{1,20})?(?:e\+\d\d)?)\n/gm;
/** A member keeps the series of removed peers until it restarts. */
const MAX_SERIES = 64;

const seriesIn = (text: string, line: RegExp) => [...text.matchAll(line)].slice(0, MAX_SERIES);

/** Metrics are sorted by name, so these come long before the limit on a response. A line that was cut is left out. */
export const PEER_METRICS: EtcdCall<PeerMetrics> = {
  path: '/metrics',
  answer: z.string().transform((text) => ({
    peers: seriesIn(text, ACTIVE).map(([, local = '', remote = '', value]) => ({
      local,
      remote,
      isUp: Number(value) > 0,
    })),
    received: new Map(
      seriesIn(text, RECEIVED).map(([, from = '', bytes]) => [from, Number(bytes)]),
    ),
  })),
};

/** Requests a token, which needs a majority. */
export const authenticate = (name: string, password: string): EtcdCall<string> => ({
  path: '/v3/auth/authenticate',
  body: { name, password },
  password,
  answer: z.object({ token: z.string().regex(/^[!-~]{1,8192}$/) }).transform(({ token }) => token),
});

const decimal = (id: MemberId): string => BigInt(`0x${id}`).toString();

const requestFor = (change: MemberChange): Omit<EtcdCall<unknown>, 'answer'> => {
  switch (change.kind) {
    case 'addLearner':
      return {
        path: '/v3/cluster/member/add',
        body: { peerURLs: change.peerUrls, isLearner: true },
      };
    // etcd does not count a snapshot as applied. After one of over 5,000 entries a learner considers itself overloaded
    // and rejects all requests until the next entry arrives. Listing the alarms goes through the log and touches no
    // data.
    case 'wake':
      return { path: '/v3/maintenance/alarm', body: { action: 'GET' } };
    default:
      return { path: `/v3/cluster/member/${change.kind}`, body: { ID: decimal(change.id) } };
  }
};

/** Changes the membership. etcd responds once the change is committed, so never without a majority. */
export const changeOfMembers = (change: MemberChange): EtcdCall<unknown> => ({
  ...requestFor(change),
  // etcd 3.4 lists its alarms without a header.
  answer: z.object({ header: change.kind === 'wake' ? header.optional() : header }),
});

/** Transfers the leadership. The leader responds once it follows `to`. */
export const transferLeadership = (to: MemberId): EtcdCall<unknown> => ({
  path: '/v3/maintenance/transfer-leadership',
  body: { targetID: decimal(to) },
  answer: z.strictObject({ header: z.unknown().optional() }),
});
