// SPDX-License-Identifier: Apache-2.0
// Plays one fault from a whole group to a whole group, with clients at work, and tells what was seen.
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../control-plane/wait-for.ts';
import { type Clients, startClients } from './clients.ts';
import { signalMember, wholeGroup } from './etcd-pods.ts';
import { violationOf } from './linearizable.ts';
import { clusterWrites, type ObservedLab, type Said, saidOf, setPolicy } from './observer.ts';
import type { Cast, Scenario } from './scenarios.ts';

/** How a fault is played. */
export interface PlayOptions {
  /** False: no policy names the group, so nothing is waited for. */
  readonly hasPolicy: boolean;
  /** How long the operator gets for the verdict, and for the move where one is needed. */
  readonly deadlineMs: number;
  /** How long the fault lasts after that: the time in which a wrong act would show. */
  readonly holdMs: number;
}

const POLL_MS = 200;

/** Returns what ends the fault. */
const inflict = async (
  lab: ObservedLab,
  { cut, kill, freeze }: Scenario,
  cast: Cast,
): Promise<() => Promise<void>> => {
  if (freeze !== undefined) {
    await signalMember(lab, cast[freeze], 'SIGSTOP');
    return () => signalMember(lab, cast[freeze], 'SIGCONT');
  }
  if (kill !== undefined) {
    // Or it would start the member again within a second.
    const { kubelet } = lab.workers[cast[kill]]!;
    kubelet.pause();
    await signalMember(lab, cast[kill], 'SIGKILL');
    return async () => kubelet.resume();
  }
  await lab.cut(cut?.(cast) ?? []);
  return () => lab.cut([]);
};

const allWrite = ({ acknowledged }: Clients): Promise<boolean> => {
  const nowMs = performance.now();
  return waitFor('every member acknowledges a write', () =>
    acknowledged.every((writes) => writes.some(({ startMs }) => startMs > nowMs)),
  );
};

/** Follows a fault that has just begun. Times count from now. */
const watch = async (
  lab: ObservedLab,
  scenario: Scenario,
  { cast, clients }: { cast: Cast; clients: Clients },
  options: PlayOptions,
) => {
  const beganMs = performance.now();
  const elapsedMs = () => Math.round(performance.now() - beganMs);
  const writesOf = (member: number) =>
    clients.acknowledged[member]!.filter(({ startMs }) => startMs > beganMs).map(({ endMs }) =>
      Math.round(endMs - beganMs),
    );
  const verdicts: { verdict: string | undefined; atMs: number }[] = [];
  const verdictMs = () => verdicts.find(({ verdict }) => verdict === scenario.verdict)?.atMs;
  let said: Said = {};
  const follow = async (untilMs: number, isOver = () => false) => {
    while (elapsedMs() < untilMs && !isOver()) {
      await sleep(POLL_MS);
      said = await saidOf(lab);
      if (said.verdict !== verdicts.at(-1)?.verdict)
        verdicts.push({ verdict: said.verdict, atMs: elapsedMs() });
    }
  };
  const isFed = () => !scenario.needsMove || writesOf(cast.follower).length > 0;
  if (options.hasPolicy)
    await follow(options.deadlineMs, () => verdictMs() !== undefined && isFed());
  await follow(elapsedMs() + options.holdMs);
  // The last of the followers is in the majority wherever there is one.
  const times = [0, ...writesOf(cast.rest.at(-1)!), elapsedMs()];
  return {
    said,
    verdicts,
    verdictMs: verdictMs(),
    lastedMs: elapsedMs(),
    /** The first write through the follower, while the fault lasted. */
    followerWritesMs: writesOf(cast.follower)[0],
    /** The longest time without a write on the majority's side. */
    outageMs: Math.max(...times.slice(1).map((time, index) => time - times[index]!)),
  };
};

/** Throws when the group is not whole before or after; what the operator does wrong is told, not thrown. */
export const play = async (lab: ObservedLab, scenario: Scenario, options: PlayOptions) => {
  const { hosts } = lab;
  await wholeGroup(hosts);
  await setPolicy(lab, options.hasPolicy);
  await waitFor('the operator finds the group healthy, or has left it', async () => {
    const said = await saidOf(lab);
    if (said.verdict === (options.hasPolicy ? 'Healthy' : undefined)) return true;
    throw new Error(JSON.stringify(said));
  });
  const writesBefore = await waitFor('the operator runs', () => clusterWrites(lab));
  const before = await wholeGroup(hosts);
  const [follower, ...rest] = [...hosts.keys()].filter((member) => member !== before.leader);
  const cast = { leader: before.leader, follower: follower!, rest, observer: hosts.length };
  const clients = startClients(hosts);
  const underLoad = async () => {
    await allWrite(clients);
    const heal = await inflict(lab, scenario, cast);
    const seen = await watch(lab, scenario, { cast, clients }, options).finally(heal);
    await allWrite(clients);
    return seen;
  };
  const seen = await underLoad().finally(clients.stop);
  const after = await wholeGroup(hosts);
  return {
    ...seen,
    cast,
    leaderAfter: after.leader,
    elections: after.term - before.term,
    // A member that was killed counts from zero again.
    databaseChanges: after.changes.reduce(
      (sum, count, member) => sum + Math.max(0, count - before.changes[member]!),
      0,
    ),
    clusterWrites: (await clusterWrites(lab)).slice(writesBefore.length),
    operations: clients.history.length,
    violation: violationOf(clients.history),
    violationWithLocalReads: violationOf([...clients.history, ...clients.localReads]),
  };
};

/** What was seen of one fault. */
export type Played = Awaited<ReturnType<typeof play>>;
