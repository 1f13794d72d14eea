// SPDX-License-Identifier: Apache-2.0
// Plays one fault from a whole group to a whole group, with clients at work, and tells what was seen.
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../control-plane/wait-for.ts';
import { type Clients, startClients, startPulse } from './clients.ts';
import { linksResumed, wholeGroup } from './etcd-pods.ts';
import { violationOf } from './linearizable.ts';
import {
  clusterWrites,
  type ObservedLab,
  type Said,
  saidOf,
  setPolicy,
  untilSaid,
  withdrawnPods,
} from './observer.ts';
import { type Cast, castOf, inflict, type Scenario } from './scenarios.ts';

/** How a fault is played. */
export interface PlayOptions {
  /** What differs from the usual policy. `null`: none names the group, and only its own recovery is waited for. */
  readonly policy: object | null;
  /** How long the operator gets for the verdict and for what it has to do. */
  readonly deadlineMs: number;
  /** How long the fault lasts after that: the time in which a wrong act would show. */
  readonly holdMs: number;
  /** What a test does while the fault lasts, which it does at least until this is done. */
  readonly meanwhile?: (cast: Cast) => Promise<unknown>;
}

/** A write of a client, timed from the start of the fault; no end: it failed. */
type Write = readonly [startMs: number, endMs: number | null];

const POLL_MS = 250;
/** Part of the play: a new policy sees a calm group for so long, until the last fault has left the rate of keep-alives. */
export const CALM_MS = 13_000;

/** Waits until every client has written anew. */
export const allWrite = ({ writes }: Clients): Promise<boolean> => {
  const nowMs = performance.now();
  return waitFor('every client has a write acknowledged', () =>
    writes.every((own) => own.some(({ startMs, endMs }) => startMs > nowMs && endMs < Infinity)),
  );
};

const podsToWithdraw = ({ withdraws }: Scenario, cast: Cast): readonly string[] =>
  (withdraws?.(cast) ?? []).map((member) => `etcd-${member}`);

/** The last of the followers is in the majority wherever there is one, and no fault kills it. */
const witnessOf = ({ rest }: Cast): number => rest.at(-1)!;

/** Follows a fault that has just begun. Times count from now. */
const watch = async (
  lab: ObservedLab,
  scenario: Scenario,
  { cast, clients }: { cast: Cast; clients: Clients },
  options: PlayOptions,
) => {
  const beganMs = performance.now();
  const elapsedMs = (atMs = performance.now()) => Math.round(atMs - beganMs);
  const writesOf = (client: number) =>
    clients.writes[client]!.filter(({ startMs }) => startMs > beganMs).map(
      ({ startMs, endMs }): Write => [
        elapsedMs(startMs),
        endMs < Infinity ? elapsedMs(endMs) : null,
      ],
    );
  const firstWriteMs = (client: number) => writesOf(client).flatMap(([, endMs]) => endMs ?? [])[0];
  const ofMajority = witnessOf(cast);
  const wanted = podsToWithdraw(scenario, cast).join();
  const verdicts: { verdict: string | undefined; atMs: number }[] = [];
  const verdictMs = () => verdicts.find(({ verdict }) => verdict === scenario.verdict)?.atMs;
  let said: Said = {};
  let evidenceMs: number | undefined;
  let withdrawnMs: number | undefined;
  const look = async () => {
    said = await saidOf(lab);
    if (said.verdict !== verdicts.at(-1)?.verdict)
      verdicts.push({ verdict: said.verdict, atMs: elapsedMs() });
    if (said.members?.some(({ misses }) => misses.length > 0)) evidenceMs ??= elapsedMs();
    if (wanted !== '' && (await withdrawnPods(lab)).join() === wanted) withdrawnMs ??= elapsedMs();
  };
  const follow = async (untilMs: number, isOver = () => false) => {
    while (elapsedMs() < untilMs && !isOver()) await sleep(POLL_MS).then(look);
  };
  const isOver = () =>
    options.policy === null
      ? firstWriteMs(ofMajority) !== undefined
      : said.verdict === scenario.verdict &&
        (!scenario.needsMove || firstWriteMs(cast.follower) !== undefined) &&
        (wanted === '' || withdrawnMs !== undefined);
  const stopPulse = startPulse(lab.hosts[ofMajority]!);
  let gapsMs: readonly number[];
  try {
    await options.meanwhile?.(cast);
    await follow(elapsedMs() + options.deadlineMs, isOver);
    await follow(elapsedMs() + options.holdMs);
  } finally {
    gapsMs = stopPulse();
  }
  return {
    said,
    verdicts,
    withdrawnMs,
    /** When the record first showed a member that misses another. */
    evidenceMs,
    verdictMs: verdictMs(),
    lastedMs: elapsedMs(),
    /** Of the client of each member, then of that of the Service. */
    writes: [...clients.writes.keys()].map(writesOf),
    followerWritesMs: firstWriteMs(cast.follower),
    /** One by one, they tell a slow election from a later stall. */
    gapsMs,
    outageMs: gapsMs.reduce((sum, gapMs) => sum + gapMs, 0),
  };
};

/** Sets the policy, and waits until the group is whole and the operator has noticed both. */
export const settle = async (lab: ObservedLab, policy: PlayOptions['policy']) => {
  const isNew = policy !== null && (await saidOf(lab)).verdict === undefined;
  await setPolicy(lab, policy);
  await wholeGroup(lab.hosts);
  await linksResumed(lab, lab.hosts.length);
  if (isNew) {
    await untilSaid(lab, 'the operator has metrics', ({ members }) => members?.[0]?.reaches.length);
    await sleep(CALM_MS);
  }
  await untilSaid(
    lab,
    'the operator finds the group healthy, or has left it',
    ({ verdict }) => verdict === (policy === null ? undefined : 'Healthy'),
  );
  return wholeGroup(lab.hosts);
};

/** Throws when the group is not whole before or after; what the operator does wrong is told, not thrown. */
export const play = async (lab: ObservedLab, scenario: Scenario, options: PlayOptions) => {
  const { hosts } = lab;
  const before = await settle(lab, options.policy);
  const writesBefore = await waitFor('the operator runs', () => clusterWrites(lab));
  const cast = castOf(hosts.length, before.leader);
  const clients = startClients(hosts, lab.service);
  const underLoad = async () => {
    await allWrite(clients);
    const heal = await inflict(lab, scenario, cast);
    const seen = await watch(lab, scenario, { cast, clients }, options).finally(heal);
    await allWrite(clients);
    return seen;
  };
  const seen = await underLoad().finally(clients.stop);
  await waitFor('all are back in the Service', async () => (await withdrawnPods(lab)).length === 0);
  const after = await wholeGroup(hosts);
  return {
    ...seen,
    cast,
    leaderAfter: after.leader,
    /** Terms. A split vote is one, though nobody comes to lead. */
    elections: after.term - before.term,
    /** By one member, which may find two within one new term, as after S3. */
    leadersFound: after.leadersSeen[witnessOf(cast)]! - before.leadersSeen[witnessOf(cast)]!,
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

/** Lists what the operator has said or done wrong, or left undone. */
export const flawsOf = (scenario: Scenario, seen: Played): readonly string[] => {
  const { verdict, needsMove } = scenario;
  const allowed = (
    needsMove ? [`etcd-${seen.cast.follower}`] : podsToWithdraw(scenario, seen.cast)
  ).map((pod) => `patch pods/${pod}`);
  return [
    seen.said.verdict !== verdict && `the verdict is ${seen.said.verdict}`,
    ...seen.verdicts.map(
      (each) =>
        ![verdict, 'Healthy', 'Unknown'].includes(`${each.verdict}`) && `it said ${each.verdict}`,
    ),
    needsMove && seen.followerWritesMs === undefined && 'the follower starved',
    scenario.withdraws !== undefined && seen.withdrawnMs === undefined && 'nobody left the Service',
    seen.databaseChanges !== (needsMove ? 1 : 0) && `${seen.databaseChanges} changes of etcd`,
    ...seen.clusterWrites.filter((write) => !allowed.includes(write)),
    seen.violation,
  ].filter((flaw) => typeof flaw === 'string');
};
