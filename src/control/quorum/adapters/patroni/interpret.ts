// SPDX-License-Identifier: Apache-2.0
/** Turns what Patroni answered into the claims that the theory judges. Pure. */

import { type Layout, layoutOf } from '../../../../kubernetes/objects/stores/patroni-layout.ts';
import { someOf } from '../../../../theory/replication/at-stake.ts';
import type {
  Authority,
  MemberReport,
  ReplicationProbe,
} from '../../../../theory/replication/probe.ts';
import type { ReplicatedGroup } from '../replication.ts';
import type { PatroniAnswers } from './answers.ts';
import { holderOf, type Member, termOf } from './authority.ts';
import { atStakeWith, clientsOf } from './replication-clients.ts';
import { type Settings, settingsOf } from './settings.ts';
import { mayLead, roleOf, type Status, statusOf } from './status.ts';
import { writeReportOf } from './write-refusals.ts';

const DEFAULT_TTL_MS = 30_000;
const BUSY = /^(starting|stopping|restarting|creating|initializing|running custom|unknown)/;
const NOT_ASKED = { kind: 'silent', reason: 'it was not asked' } as const;

const PAUSED = 'Patroni is paused for maintenance, until `patronictl resume`';

const NO_VOLUME = {
  setting: 'volumeClaimTemplates',
  message:
    'The data is in a volume that is deleted with its pod: all of it is lost if the pods are deleted together. Use a PersistentVolumeClaim.',
};

interface Context {
  readonly answers: PatroniAnswers;
  readonly layout: Layout;
  readonly settings: Settings | undefined;
  readonly members: readonly Member[];
  readonly holder: Member | undefined;
  /** The status of the holder, if it runs as primary. */
  readonly primary: Status | undefined;
}

const senderTo = (name: string, source: Status | undefined) =>
  source?.replication.find((each) => each.application_name === name && each.state !== 'backup');

type Link = Pick<MemberReport, 'isConnected' | 'isListed'> & { readonly isCascading?: boolean };

/** A cascading replica is connected to the primary as far as each link on the way is. */
const linkOf = ({ pod, status }: Member, context: Context, others = context.members): Link => {
  const rest = others.filter((each) => each.pod !== pod && each !== context.holder);
  const isDirect = senderTo(pod.name, context.primary) !== undefined;
  const upstream = rest.find(
    (each) => !isDirect && each.pod.name === status?.tags['replicatefrom'],
  );
  const source = upstream ? upstream.status : context.primary;
  const isListed = source?.xlog && senderTo(pod.name, source) !== undefined;
  // Before 3.0.4 a replica does not say whether it streams.
  const isOld = /^3\.0\.[0-3]$/.test(status?.patroni.version ?? '');
  const isConnected = isOld ? isListed : status?.xlog && status.replication_state === 'streaming';
  if (upstream === undefined) return { isConnected, isListed };
  const above = linkOf(upstream, context, rest);
  return {
    isConnected: isConnected && (above.isConnected ?? true),
    isListed: isListed === false ? false : above.isListed,
    isCascading: true,
  };
};

const replicaClaimsOf = (member: Member, status: Status, context: Context) => {
  const { isCascading, ...link } = linkOf(member, context);
  const { sync_state } = senderTo(member.pod.name, context.primary) ?? {};
  return {
    ...link,
    // Patroni's record and PostgreSQL differ for a moment whenever the standby changes.
    isSynchronous:
      context.primary?.xlog &&
      (status.sync_standby || status.quorum_standby) &&
      (sync_state === 'sync' || sync_state === 'quorum'),
    mayLead: mayLead(status) && !isCascading,
  };
};

const positionsOf = ({ xlog }: Status): Partial<MemberReport> => {
  const applied = xlog?.replayed_location ?? undefined;
  const received = xlog?.location ?? xlog?.received_location ?? applied;
  // A receiver that starts again begins at the start of a segment, behind what is applied.
  return {
    applied,
    position: received !== undefined && received < (applied ?? 0n) ? applied : received,
  };
};

const noteOf = (status: Status, reachesStore: boolean | undefined): string | undefined => {
  if (reachesStore === false)
    return 'its Patroni does not reach its store: restore the connection, and do not restart the pod before';
  if (status.state === 'unknown')
    return 'its Patroni cannot query PostgreSQL: check its log, `pg_hba` and `max_connections`';
  if (status.state !== 'running') return `Patroni reports PostgreSQL as "${status.state}"`;
  if (status.xlog?.paused) return 'its replay is paused: run `SELECT pg_wal_replay_resume()`';
  return status.replication_state === 'in archive recovery'
    ? 'it restores WAL from the archive instead of streaming'
    : undefined;
};

const claimsOf = (member: Member, context: Context): MemberReport => {
  const { pod, answer, hasReadStore } = member;
  const { name } = pod;
  if (answer.kind !== 'ok') {
    // Without its Patroni nothing demotes a primary, so it still is what its label says.
    return answer.kind !== 'failed' && context.answers.members[name]?.postgresAnswers
      ? {
          name,
          answer: 'silent',
          role: 'primary',
          note: 'PostgreSQL answers, but Patroni does not',
        }
      : { name, answer: answer.kind, note: answer.reason };
  }
  const status = answer.value;
  const role = roleOf(status);
  // Cut from Kubernetes, Patroni goes on reading its own cache, in which the lease expires.
  const missesLease = status.cluster_unlocked && context.primary?.cluster_unlocked === false;
  const reachesStore = missesLease ? false : hasReadStore;
  return {
    name,
    answer: 'ok',
    note: noteOf(status, reachesStore),
    role,
    // A replica with the tag `nostream` is behind on purpose.
    isBusy: BUSY.test(status.state) || (role === 'replica' && Boolean(status.tags['nostream'])),
    // One with the tag `nostream` never catches up, so it would stay withdrawn.
    isDown: status.xlog === undefined && status.state !== 'unknown' && !status.tags['nostream'],
    isStopping: status.state === 'stopping' || status.state === 'restarting',
    runId: status.postmaster_start_time ?? undefined,
    reachesStore,
    ...positionsOf(status),
    ...(role === 'replica' && replicaClaimsOf(member, status, context)),
  };
};

const reportOf = (member: Member, context: Context): MemberReport => {
  const { layout, holder, primary } = context;
  const claims = claimsOf(member, context);
  const isLabeledPrimary = layout.primaryLabelOf(member.pod) !== undefined;
  const isRival = member !== holder && (isLabeledPrimary || claims.role === 'primary');
  const named = primary?.timeline ?? 0;
  const own = member.status?.timeline ?? named;
  // A primary stops believing in its lease before another member can take it.
  const isOlder = own === named ? !primary?.cluster_unlocked : own < named;
  return {
    ...claims,
    isReplaced: isRival && primary !== undefined && (claims.role === 'replica' || isOlder),
    isPersistent: layout.isPersistent,
  };
};

const doubtOf = (group: ReplicatedGroup, { layout, settings, members }: Context) => {
  const statuses = members.flatMap(({ status }) => status ?? []);
  const scopes = new Set(statuses.map(({ patroni }) => patroni.scope));
  const systems = new Set(statuses.flatMap((each) => each.database_system_identifier ?? []));
  const { clusterName } = group.target;
  if (layout.isCitus) return 'Citus is not supported: remove `quorum` from the target';
  if (settings?.isStandbyCluster || statuses.some(({ role }) => role === 'standby_leader'))
    return 'it is a standby cluster, which has no primary: it is watched once it is promoted';
  if (scopes.size > 1)
    return 'the pods belong to different Patroni clusters: give them the same `scope`';
  if (clusterName !== undefined && scopes.size === 1 && !scopes.has(clusterName))
    return `Patroni's scope is ${[...scopes].join()}: correct or remove \`quorum.clusterName\``;
  return systems.size > 1
    ? 'the pods hold different databases, by their system identifiers: find out which is the right one, and reinitialize the others'
    : undefined;
};

/** A member with a name of the StatefulSet is a pod that was deleted. */
const outsidersOf = ({ name: set, pods }: ReplicatedGroup, listed: readonly string[]) => {
  const outside = listed.filter(
    (name) => name.replace(/-\d+$/, '') !== set && pods.every((pod) => pod.name !== name),
  );
  return outside.length === 0
    ? undefined
    : `Patroni has a member that is no pod of the StatefulSet: ${someOf(outside)}. A cluster in several StatefulSets, as with Crunchy's and Percona's operators, is not supported`;
};

const inProgressOf = ({ answers: { lease, views }, members }: Context): string | undefined => {
  if (members.some(({ status }) => status?.pause)) return PAUSED;
  if (lease?.hasSwitchover || Object.values(views).some(({ hasSwitchover }) => hasSwitchover))
    return 'a switchover is requested or scheduled';
  return members.some(({ status }) => status?.failsafe_mode_is_active)
    ? 'Patroni is in failsafe mode, because the primary does not reach its store'
    : undefined;
};

/** Only what lasts by configuration: a replica that is down or cut has a verdict of its own. */
const cannotFailOverOf = (reports: readonly MemberReport[], context: Context) => {
  const others = context.members.filter((each) => each !== context.holder);
  const statuses = others.flatMap(({ status }) => (status?.role === 'replica' ? status : []));
  if (others.length === 0 || statuses.length < others.length) return undefined;
  if (!statuses.some(mayLead))
    return 'no replica may be promoted: check the tags `nofailover` and `failover_priority`, and the watchdog';
  const isSynchronous = (context.settings?.mode ?? 'async') !== 'async';
  return isSynchronous &&
    reports.some(({ isListed }) => isListed) &&
    !statuses.some((each) => mayLead(each) && (each.sync_standby || each.quorum_standby))
    ? 'no synchronous standby may be promoted: check the tags `nosync` and `nofailover`'
    : undefined;
};

/** The statuses of the members that gave one. */
export const statusesOf = ({ members }: PatroniAnswers): ReadonlyMap<string, Status> =>
  new Map(
    Object.entries(members).flatMap(([name, { status }]) => {
      const parsed = statusOf(name, status);
      return parsed.kind === 'ok' ? [[name, parsed.value] as const] : [];
    }),
  );

/** Makes a probe of the answers. */
export const interpret = (
  answers: PatroniAnswers,
  group: ReplicatedGroup,
  clients = clientsOf(statusesOf(answers).values(), group),
): ReplicationProbe => {
  const [layout, settings] = [layoutOf(group), settingsOf(answers.config, clients.size > 0)];
  const members = group.pods.map((pod): Member => {
    const answer = statusOf(pod.name, answers.members[pod.name]?.status ?? NOT_ASKED);
    const status = answer.kind === 'ok' ? answer.value : undefined;
    const ageMs = status?.storeAgeMs;
    const hasReadStore =
      ageMs === undefined ? undefined : ageMs <= (settings?.ttlMs ?? DEFAULT_TTL_MS);
    return { pod, answer, status, hasReadStore };
  });
  const named = holderOf(answers, members);
  const holder = members.find(({ pod }) => pod.name === named);
  const primary = holder?.status && roleOf(holder.status) === 'primary' ? holder.status : undefined;
  const context = { answers, layout, settings, members, holder, primary };
  const writeCheck = holder && answers.members[holder.pod.name]?.writeCheck;
  const reports = members.map((member) => ({
    ...reportOf(member, context),
    ...(member === holder && {
      atStake: atStakeWith(clients, writeCheck?.slotsAtRisk, settings),
      ...(primary && writeReportOf(primary, settings, writeCheck)),
    }),
  }));
  const nobody: Authority = typeof named === 'string' ? { kind: 'vacant' } : named;
  const listed = [...(answers.listed ?? []), ...(typeof named === 'string' ? [named] : [])];
  const isFailsafe = members.some(({ status }) => status?.failsafe_mode_is_active);
  return {
    members: reports,
    authority: holder
      ? { kind: 'named', name: holder.pod.name, term: termOf(holder, members) }
      : nobody,
    doubt: doubtOf(group, context) ?? outsidersOf(group, listed),
    inProgress: inProgressOf(context),
    cannotFailOver: cannotFailOverOf(reports, context),
    failoverObstacle: members.some(({ status }) => status?.pause)
      ? { isCertain: true, message: PAUSED }
      : undefined,
    failoverMs: settings?.failoverMs,
    isFailoverDue:
      typeof named === 'string' ||
      members.some(({ hasReadStore, status }) => hasReadStore && !status?.cluster_unlocked),
    // In failsafe mode the primary steps down as soon as one member is missing.
    minReady: isFailsafe ? members.length : (settings?.minReady ?? 1),
    handover: settings?.handover ?? { safety: 'risky', successor: 'named' },
    risks: [...(settings?.risks ?? []), ...(layout.isPersistent === false ? [NO_VOLUME] : [])],
  };
};
