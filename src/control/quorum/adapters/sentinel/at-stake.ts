// SPDX-License-Identifier: Apache-2.0
// What a handover or a fence could cost, where the answers show something that is not accounted for. Pure.
import { someOf } from '../../../../theory/replication/at-stake.ts';
import type { Answers, Server } from './answers.ts';
import type { Members } from './members.ts';
import { type Agreement, isAlive } from './votes.ts';

/** Two copies of the same data drift apart while both take writes, but rarely by this factor. */
const MANY_MORE_KEYS = 2;

/** Each other pod accounts for one connection to a server. */
const outsideReplicas = ({ names, servers, views, podOf }: Members): readonly string[] => {
  const connected = [...servers].flatMap(([pod, { listed }]) => {
    const expected = new Set(names.filter((name) => name !== pod));
    return listed.filter((each) => !expected.delete(podOf(each) ?? ''));
  });
  const candidates = views
    .flatMap(({ replicas }) => replicas)
    .filter((each) => each.runId !== '' && isAlive(each) && podOf(each) === undefined);
  return [...connected, ...candidates].map(({ host }) => host.slice(0, 60));
};

/** Names the commands of a failover that some server would reject; empty: none. */
export const rejectedCommands = (answers: Answers, how: 'unknown' | 'denied'): string =>
  [...new Set(answers.flatMap(({ commands }) => commands?.[how] ?? []))].toSorted().join(', ');

export const commandProblem = (answers: Answers, { servers }: Members): string | undefined => {
  const unknown = rejectedCommands(answers, 'unknown');
  if (unknown !== '') return `a server has renamed or disabled ${unknown}`;
  const denied = rejectedCommands(answers, 'denied');
  if (denied !== '') return `the Sentinels' user may not run ${denied}`;
  if ([...servers.values()].some(({ writeLimit }) => writeLimit === undefined))
    return 'CONFIG is forbidden, perhaps to the Sentinels too';
  return answers.some(({ commands }) => commands?.denied === null)
    ? "the Sentinels' permissions could not be checked"
    : undefined;
};

/** @param tilt why the Sentinels do not act, if so */
export const atStakeInHandover = (
  answers: Answers,
  members: Members,
  tilt: string | undefined,
): string | undefined => {
  const outside = someOf(outsideReplicas(members));
  const problem = commandProblem(answers, members) ?? tilt;
  const stakes = [
    problem && `a failover can stop halfway, and block writes or replication: ${problem}`,
    outside && `a replica outside the StatefulSet can be promoted, or be left behind: ${outside}`,
  ];
  return stakes.filter(Boolean).join('; ') || undefined;
};

export const historiesOf = ({ history, parent }: Server) => [history, parent?.history ?? history];

const isOlder = (server: Server, other: Server): boolean =>
  (server.uptimeSeconds ?? 0) > (other.uptimeSeconds ?? 0);

/** Sentinels that start without their files agree on whichever server they are given, in epoch 0. */
const wasVotedOut = (pod: string, { authority, majority, views }: Members & Agreement): boolean => {
  const own = views.find((view) => view.pod === pod && !majority.includes(view));
  return authority.kind === 'named' && authority.term > BigInt(own?.epoch ?? 0);
};

/** Whether a second primary is more likely than the agreed one to have the group's data. Good enough only for advice. */
export const looksOriginal = (server: Server, primary: Server): boolean =>
  server.keys > primary.keys || (primary.parent === undefined && isOlder(server, primary));

/** A fence is right only if the agreed primary has taken over the data of this one. */
export const atStakeInFence = (
  pod: string,
  server: Server,
  primary: Server,
  context: Members & Agreement,
): string | undefined => {
  if (server.keys === 0 && !server.isLoading) return undefined;
  const stake = `all data is at stake: ${pod} may be the only server that has it, since`;
  if (!wasVotedOut(pod, context))
    return `${stake} the Sentinels know of no failover that replaced it`;
  if (historiesOf(server).some((each) => historiesOf(primary).includes(each))) return undefined;
  // A server that returns after a failover starts a new history. So do empty servers, which can then elect each other.
  return isOlder(server, primary) || server.isLoading || server.keys > MANY_MORE_KEYS * primary.keys
    ? `${stake} the agreed primary shares no history with it`
    : undefined;
};
