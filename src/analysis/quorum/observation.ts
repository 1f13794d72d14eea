// SPDX-License-Identifier: Apache-2.0
/** Combines probes, metrics and spans into one observation of a group. Inconsistent identities void all of it. */
import { MAX_MEMBERS } from '../../api/quorum-group.ts';
import type { ManualStep } from '../../api/replication.ts';
import type { PeerCall, PeerSample } from '../../base/domain/cluster/group-standing.ts';
import type {
  Answer,
  CommitProof,
  Membership,
  MemberView,
} from '../../base/domain/evidence/quorum.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type Sight, type Voter, votersIn } from '../../theory/quorum/classify.ts';
import { Matrix, type Report } from '../../theory/quorum/matrix.ts';
import type { SystemKind } from '../../theory/quorum/remedies.ts';
import type { ReplicationFinding } from '../../theory/replication/classify.ts';
import type { Progress } from '../../theory/replication/progress.ts';
import { beatOf, checkedByPulse } from './heartbeats.ts';
import { checkedByTraffic } from './peer-traffic.ts';

/** One member's metrics are not enough to act on; those of both ends are, or a confirmed read. */
const METRIC_WEIGHT = 2;
const PROOF_WEIGHT = 4;
const SPAN_WEIGHT = 1;
/** Older metrics are ignored, whatever the scrape interval. */
const EXPIRY_MS = 45_000;

export interface Probe {
  readonly name: string;
  readonly podUid: string;
  readonly view: Answer<MemberView>;
  readonly membership: Answer<Membership>;
  readonly proof: Answer<CommitProof>;
  /** The problem that Kubernetes reports for the pod. `isEnded`: Kubernetes guarantees that no process is left. */
  readonly host?: { readonly says: string; readonly isEnded: boolean } | undefined;
}

/** An observation of a group, with the database's own member ids. */
export interface QuorumObservation extends Sight {
  /** `null` until a member has returned the member list. */
  readonly membership: Membership | null;
  /** See `beatOf`. */
  readonly beat?: number | undefined;
  /** By name: what the probe and Kubernetes report about each voter that does not respond. */
  readonly notes?: ReadonlyMap<string, string>;
  /** Present where one primary has replicas. */
  readonly replication?: Replication;
}

/** What is known of a group with a primary, besides its voters and links. */
export interface Replication {
  readonly kind: SystemKind;
  readonly progress: Progress;
  readonly finding: ReplicationFinding;
  /** For that finding. If it is Healthy, the first is how to hand over. */
  readonly manualSteps: readonly ManualStep[];
}

/** An empty observation, with the reason. */
export const emptyObservation = (doubt: string): QuorumObservation => ({
  voters: [],
  leader: null,
  matrix: new Matrix([], 0),
  membership: null,
  doubt,
});

const answered = <T>(answer: Answer<T>): readonly T[] =>
  answer.kind === 'ok' ? [answer.value] : [];

const stateOf = (probe: Probe | undefined): Voter['state'] => {
  // A voter without a pod may still be running: on a partitioned node, or outside the cluster.
  if (probe === undefined) return 'Silent';
  const { view, proof, host } = probe;
  if (view.kind !== 'ok') return view.kind === 'closed' || host?.isEnded ? 'Dead' : 'Silent';
  if (proof.kind === 'ok') return 'Serving';
  return view.value.leader === undefined ? 'Leaderless' : 'Waiting';
};

const NAMING = 'the `--name` of each member must be its pod name';

/**
 * A member has no name until its first start, but already counts for the quorum. It is named after the pod that
 * responds with its id, or else the pod in its peer URL.
 */
const withNames = (membership: Membership, probes: readonly Probe[]): Membership => {
  const taken = new Set(membership.members.map(({ name }) => name));
  const members = membership.members.map((member) => {
    if (member.name !== '') return member;
    const free = probes.filter(({ name }) => !taken.has(name));
    const hosts = member.peerUrls?.map((url) => /\/\/([^.:/]+)/.exec(url)?.[1]);
    const pod =
      free.find(({ view }) => answered(view)[0]?.id === member.id) ??
      free.find(({ name }) => hosts?.includes(name));
    const name = pod?.name ?? `unstarted-${member.id}`;
    taken.add(name);
    return { ...member, name, isUnstarted: true as const };
  });
  return { ...membership, members };
};

/** A removed member may keep running in its pod. It has no vote, so its responses are ignored. */
const isRemoved = ({ view, proof }: Probe, { clusterId, members }: Membership): boolean =>
  view.kind === 'ok' &&
  proof.kind !== 'ok' &&
  view.value.clusterId === clusterId &&
  members.every(({ id }) => id !== view.value.id);

const doubtOf = (probes: readonly Probe[], { clusterId, members }: Membership): string | null => {
  const voters = members.filter(({ isLearner }) => !isLearner);
  if (voters.length > MAX_MEMBERS) return `it has more than ${MAX_MEMBERS} voters`;
  const names = new Set(
    voters.map(({ name }) => name).filter((name) => /^[-a-z0-9.]{1,63}$/.test(name)),
  );
  if (names.size < voters.length) return `not every voter is named after its own pod: ${NAMING}`;
  for (const { name, view, membership, proof } of probes) {
    const fields = [...answered(view), ...answered(membership), ...answered(proof)];
    if (fields.some((each) => each.clusterId !== clusterId))
      return 'its pods belong to different clusters';
    const ids = [...answered(view).map(({ id }) => id), ...answered(proof).map(({ by }) => by)];
    const other = ids.find((id) => members.find((each) => each.id === id)?.name !== name);
    if (other !== undefined)
      return `pod ${name} identifies as member ${voters.find(({ id }) => id === other)?.name ?? other}: ${NAMING}`;
  }
  return null;
};

const leaderOf = (
  serving: readonly Probe[],
  names: ReadonlyMap<string, string>,
): Sight['leader'] => {
  const views = serving.flatMap(({ view }) => answered(view));
  const [first] = views;
  const name = names.get(first?.leader ?? '');
  if (first === undefined || name === undefined) return null;
  return views.every(({ leader, term }) => leader === first.leader && term === first.term)
    ? { name, term: first.term }
    : null;
};

/** The error to report if every member that responds rejects the operator's requests. */
const refusalOf = (probes: readonly Probe[]): string | null => {
  const heard = probes.filter(({ view }) => view.kind === 'ok' || view.kind === 'failed');
  const errors = heard.flatMap(({ name, view, proof }) => {
    const answer = view.kind === 'ok' && view.value.leader !== undefined ? proof : view;
    return answer.kind === 'failed' ? `${name} cannot be queried: ${answer.reason}` : [];
  });
  return errors.length === heard.length ? (errors[0] ?? null) : null;
};

const at = (atMs: UnixMs) => ({ atMs, untilMs: atMs + EXPIRY_MS });

/** Spans arrive late and may concern another port, so they never overrule: they add links, weight and direction. */
const withSpans = (known: Matrix, calls: readonly PeerCall[], nowMs: UnixMs): Matrix => {
  const reports = calls.flatMap(({ from, to, fate, timeMs }): Report[] => {
    const [{ state }, isUp] = [known.link(from, to), fate === 'answered'];
    if (state === (isUp ? 'down' : 'up')) return [];
    const fields = {
      reporter: `Spans of ${from}`,
      isUp,
      weight: SPAN_WEIGHT,
      ...at(state === 'unknown' ? timeMs : nowMs),
    };
    return [
      fate === 'unanswered'
        ? { ...fields, from: to, to: from, isOneWay: true }
        : { ...fields, from, to },
    ];
  });
  return new Matrix([...known.reports, ...reports], nowMs);
};

/**
 * No metric mentions a peer that was never reached. If no member serves, that unknown link would look like a way to
 * form a majority. It counts as down, because a voter that joins a majority has a name a moment later.
 */
const withUnstarted = (
  known: Matrix,
  group: Pick<Sight, 'voters'>,
  { members }: Membership,
  nowMs: UnixMs,
): Matrix => {
  if (votersIn(group, 'Serving').length > 0) return known;
  const reports = votersIn(group, 'Silent')
    .filter((to) => members.some(({ name, isUnstarted }) => isUnstarted && name === to))
    .flatMap((to) => votersIn(group, 'Leaderless').map((from) => ({ from, to })))
    .filter(({ from, to }) => known.link(from, to).state === 'unknown')
    .map((ends) => ({ ...ends, reporter: 'Members', isUp: false, weight: METRIC_WEIGHT }));
  return new Matrix(
    [...known.reports, ...reports.map((each) => ({ ...each, ...at(nowMs) }))],
    nowMs,
  );
};

const notesOf = (probes: readonly Probe[]): ReadonlyMap<string, string> =>
  new Map(
    probes.flatMap(({ name, view, host }) =>
      view.kind === 'ok' ? [] : [[name, [view.reason, host?.says ?? []].flat().join('; ')]],
    ),
  );

/** @param last from the previous observation, as a fallback */
export const observeGroup = (
  all: readonly Probe[],
  {
    samples,
    calls,
  }: { readonly samples: readonly PeerSample[]; readonly calls: readonly PeerCall[] },
  last: Pick<QuorumObservation, 'membership' | 'beat'>,
  nowMs: UnixMs,
): QuorumObservation => {
  const serving = all.filter((each) => stateOf(each) === 'Serving');
  const [listed = last.membership] = [...serving, ...all].flatMap((each) =>
    answered(each.membership),
  );
  const membership = listed && withNames(listed, all);
  const probes = all.filter((each) => membership === null || !isRemoved(each, membership));
  const doubt = refusalOf(probes) ?? (membership && doubtOf(probes, membership));
  if (doubt !== null || membership === null)
    return emptyObservation(
      doubt ??
        'no pod has returned the member list: check that the pods are running, `quorum.port`, and NetworkPolicies',
    );
  const names = new Map(
    membership.members.filter(({ isLearner }) => !isLearner).map(({ id, name }) => [id, name]),
  );
  const leader = leaderOf(serving, names);
  const voters = [...names.values()]
    .toSorted()
    .map((name) => ({ name, state: stateOf(probes.find((each) => each.name === name)) }));
  const statuses = samples.flatMap(({ podUid, local, remote, ...fields }) => {
    const [from, to] = [names.get(local), names.get(remote)];
    const isOwn = probes.some((each) => each.podUid === podUid && each.name === from);
    if (!isOwn || from === undefined || to === undefined || from === to) return [];
    return [{ from, to, ...fields }];
  });
  const group = { voters, leader };
  // A learner adds to every pulse, reachable or not. An unstarted voter is missing from every pulse, unexplained.
  const beat = membership.members.some(({ isLearner, isUnstarted }) => isLearner || isUnstarted)
    ? undefined
    : beatOf(statuses, group, last.beat);
  const fromMetrics = checkedByPulse(checkedByTraffic(statuses, group, beat), group, beat).map(
    ({ from, to, isUp, timeMs, asOfMs = timeMs }): Report => ({
      reporter: from,
      from,
      to,
      isUp,
      weight: METRIC_WEIGHT,
      ...at(asOfMs),
    }),
  );
  // A follower confirms a read through the leader, which proves that link.
  const proven = serving.flatMap(({ name: from }): Report[] =>
    leader === null || leader.name === from
      ? []
      : [
          {
            reporter: 'Operator',
            from,
            to: leader.name,
            isUp: true,
            weight: PROOF_WEIGHT,
            ...at(nowMs),
          },
        ],
  );
  const reported = withSpans(new Matrix([...fromMetrics, ...proven], nowMs), calls, nowMs);
  const matrix = withUnstarted(reported, group, membership, nowMs);
  return { ...group, membership, doubt, matrix, beat, notes: notesOf(probes) };
};
