// SPDX-License-Identifier: Apache-2.0
/** PostgreSQL under Patroni. Before each change, the members and the store are read again. */
import type { ChangeOutcome, GroupAccess } from '../../../../base/domain/evidence/quorum.ts';
import { newlyAtStake } from '../../../../theory/replication/at-stake.ts';
import type { ReplicationProbe } from '../../../../theory/replication/probe.ts';
import type { MemberCall, ReplicatedGroup, ReplicationAdapter } from '../replication.ts';
import { advise } from './advise.ts';
import { createPatroniClient, type PatroniAnswers, type PatroniClient } from './answers.ts';
import { interpret, statusesOf } from './interpret.ts';
import { clientsOf, type ReplicationClients } from './replication-clients.ts';
import { settingsOf } from './settings.ts';

/** The part of a change's time that reading may take. */
const CHECK_MS = 1_500;

type Move = Parameters<ReplicationAdapter['moveLeader']>[1];

const obstacleToAnyChange = ({ members, authority, doubt, inProgress }: ReplicationProbe) => {
  const failed = members.find(({ answer }) => answer === 'failed');
  if (failed) return `${failed.name}: ${failed.note}`;
  const primary = members.find(({ name }) => authority.kind === 'named' && name === authority.name);
  const isSound = primary?.role === 'primary' && primary.reachesStore;
  return doubt ?? inProgress ?? (isSound ? undefined : 'no primary is seen to hold the lease');
};

const obstacleToMove = (probe: ReplicationProbe, { from, to, term }: Move) => {
  const { authority, members, handover } = probe;
  if (authority.kind !== 'named' || authority.name !== from || authority.term !== term)
    return `${from} is no longer the primary of timeline ${term}`;
  const successor = members.find(({ name }) => name === to);
  if (!(successor?.isConnected && successor.isListed)) return `${to} does not stream from ${from}`;
  if (!successor.mayLead) return `${to} may not be promoted`;
  if (!successor.reachesStore) return `${to} does not reach Patroni's store`;
  return handover.successor === 'named' || successor.isSynchronous
    ? undefined
    : `${to} is not a synchronous standby`;
};

const obstacleToRepair = ({ members }: ReplicationProbe, member: string) => {
  const report = members.find(({ name }) => name === member);
  if (report?.role !== 'replica' || report.isBusy) return `${member} is not a running replica`;
  if (!report.reachesStore) return `${member} does not reach Patroni's store`;
  return report.isConnected === false ? undefined : `${member} has not stopped streaming`;
};

const refused = (reason: string): ChangeOutcome => ({ kind: 'refused', reason });

/** The adapter on any client, such as one that replays recorded answers. */
export const patroniAdapter = (client: PatroniClient): ReplicationAdapter => {
  let seen: { readonly scope?: string | undefined; readonly probe?: ReplicationProbe } = {};
  let clients: ReplicationClients | undefined;
  const probeOf = (answers: PatroniAnswers, group: ReplicatedGroup): ReplicationProbe => {
    clients = clientsOf(statusesOf(answers).values(), group, clients);
    return interpret(answers, group, clients);
  };
  const readLive = async (group: ReplicatedGroup, signal: AbortSignal) => {
    const due = AbortSignal.any([signal, AbortSignal.timeout(CHECK_MS)]);
    const answers = await client.readAnswers(group, due, 'live');
    return { answers, probe: probeOf(answers, group) };
  };
  const repair =
    (path: '/reload' | '/restart', body: object): MemberCall =>
    async (group, member, signal) => {
      const { answers, probe } = await readLive(group, signal);
      const obstacle = obstacleToAnyChange(probe) ?? obstacleToRepair(probe, member);
      if (obstacle !== undefined) return refused(obstacle);
      const status = statusesOf(answers).get(member);
      if (status?.replication_state === 'streaming')
        return refused(`${member} streams from a replica that has stopped`);
      if (path === '/restart' && status?.pending_restart)
        return refused(
          `a restart of ${member} would also apply pending settings: restart it yourself`,
        );
      return await client.post(group, { member, path, body }, signal);
    };
  return {
    observe: async (group, signal) => {
      const answers = await client.readAnswers(group, signal);
      const probe = probeOf(answers, group);
      const [status] = statusesOf(answers).values();
      seen = { scope: status?.patroni.scope ?? seen.scope, probe };
      return probe;
    },
    moveLeader: async (group, move, signal) => {
      const decided = seen.probe;
      const promised = decided?.handover.safety;
      const { answers, probe } = await readLive(group, signal);
      const obstacle =
        obstacleToAnyChange(probe) ??
        obstacleToMove(probe, move) ??
        newlyAtStake(decided, probe, move.from);
      if (obstacle !== undefined) return refused(obstacle);
      if (settingsOf(answers.config) === undefined)
        return refused("Patroni's configuration cannot be read");
      if (promised === 'lossless' && probe.handover.safety !== promised)
        return refused('replication is no longer synchronous');
      const candidate = probe.handover.successor === 'chosen' ? {} : { candidate: move.to };
      const body = { leader: move.from, ...candidate };
      return await client.post(group, { member: move.from, path: '/switchover', body }, signal);
    },
    reload: repair('/reload', {}),
    // With this filter Patroni itself refuses if the member has been promoted meanwhile.
    restart: repair('/restart', { role: 'replica' }),
    advise: (group, diagnosis) => advise(group, diagnosis, seen.scope),
    close: () => client.close(),
  };
};

/** The client for one group. */
export const createPatroniAdapter = (access: GroupAccess): ReplicationAdapter =>
  patroniAdapter(createPatroniClient(access));
