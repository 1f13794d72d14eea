// SPDX-License-Identifier: Apache-2.0
import { mismatchOf } from '../../analysis/quorum/member-mismatch.ts';
import {
  emptyObservation,
  observeGroup,
  type Probe,
  type QuorumObservation,
} from '../../analysis/quorum/observation.ts';
import { type PeerReadings, samplesOf, withReading } from '../../analysis/quorum/peer-readings.ts';
import { CLIENT_PORT, SYSTEM_KINDS } from '../../api/quorum.ts';
import { type LeaderMove, MAX_MEMBERS } from '../../api/quorum-group.ts';
import type { PeerSample } from '../../base/domain/cluster/group-standing.ts';
import type {
  ChangeOutcome,
  MemberAddress,
  Membership,
  QuorumAdapter,
} from '../../base/domain/evidence/quorum.ts';
import type { ObservedPod } from '../../kubernetes/objects/pod-facts.ts';
import type { ReplicatedGroup, ReplicationAdapter } from './adapters/replication.ts';
import type { GroupClaim } from './claims.ts';
import { CHANGE_MS, PROBE_MS, within } from './deadline.ts';
import type { MemberChangeRequest } from './decide/repair/state.ts';
import { HostReader } from './hosts.ts';
import type { QuorumPorts } from './ports.ts';
import { ReplicationProber } from './replication-prober.ts';

const NO_LEASE: ChangeOutcome = {
  kind: 'refused',
  reason: 'the operator could not renew its Lease',
};

/** The address of a terminated pod may already belong to another pod. */
const addressOf = (
  { facts, ips: [host] }: ObservedPod,
  { target }: GroupClaim,
): MemberAddress | null =>
  host === undefined || facts.phase !== 'Running'
    ? null
    : {
        host,
        port: target.port ?? CLIENT_PORT,
        serverName: target.serverName?.replace('{pod}', facts.name) ?? '',
      };

const probeMember = async (
  adapter: QuorumAdapter,
  pod: ObservedPod,
  claim: GroupClaim,
  signal: AbortSignal,
): Promise<Probe> => {
  const { name, uid: podUid, phase } = pod.facts;
  const at = addressOf(pod, claim);
  if (at === null) {
    const none =
      phase === 'Running'
        ? ({
            kind: 'failed',
            reason: 'the pod has no address of its own, as with `hostNetwork`',
          } as const)
        : ({ kind: 'closed', reason: `its pod is ${phase}` } as const);
    return { name, podUid, view: none, membership: none, proof: none };
  }
  const [view, membership, proof] = await Promise.all([
    adapter.view(at, signal),
    adapter.membership(at, 'local', signal),
    adapter.proveCommit(at, signal),
  ]);
  return { name, podUid, view, membership, proof };
};

/** Sends all requests to the members of one group, only to addresses that the API server has for its running pods. */
export class MemberClient {
  /** The responses to the newest probe. */
  probes: readonly Probe[] = [];
  readonly #ports: QuorumPorts;
  readonly #hosts: HostReader;
  readonly #replication: ReplicationProber;
  /** By uid of the pod. */
  #readings: ReadonlyMap<string, PeerReadings> = new Map();
  #beat: number | undefined;
  #connection: {
    readonly access: string;
    readonly adapter: QuorumAdapter | ReplicationAdapter;
  } | null = null;
  #membership: Membership | null = null;

  constructor(ports: QuorumPorts) {
    this.#ports = ports;
    this.#hosts = new HostReader(ports);
    this.#replication = new ReplicationProber(ports, this.#hosts);
  }

  /** Probes every member, then queries their metrics and spans. */
  async probe(claim: GroupClaim, signal: AbortSignal): Promise<QuorumObservation> {
    const { state, analysis, clock } = this.#ports;
    const pods = state.podsOf(claim.workload.ref.uid);
    this.probes = [];
    if (pods.length > MAX_MEMBERS)
      return emptyObservation(`the StatefulSet has more than ${MAX_MEMBERS} pods`);
    const adapter = await this.#connect(claim);
    if (typeof adapter === 'string') return emptyObservation(adapter);
    if ('observe' in adapter) return await this.#replication.probe(adapter, claim, pods, signal);
    const [probes] = await Promise.all([
      within(clock, PROBE_MS, signal, (due) =>
        Promise.all(
          pods.map(async (pod) => {
            const found = await probeMember(adapter, pod, claim, due);
            return found.view.kind === 'ok' ? found : { ...found, host: this.#hosts.of(pod.facts) };
          }),
        ),
      ),
      this.#readMetrics(adapter, claim, pods, signal),
    ]);
    const samples = await this.#samples(probes.map(({ podUid }) => podUid));
    const members = pods.map(({ facts: { uid, name }, ips }) => ({ podUid: uid, name, ips }));
    const { calls } = await analysis
      .query({ kind: 'peer-calls', members, nowMs: clock.wallMs() })
      .catch(() => ({ calls: [] }));
    const last = { membership: this.#membership, beat: this.#beat };
    const sight = observeGroup(probes, { samples, calls }, last, clock.wallMs());
    this.#beat = sight.beat;
    this.#membership = sight.membership;
    this.probes = probes;
    const mismatch =
      sight.membership &&
      mismatchOf({
        workload: claim.workload,
        pods: pods.map(({ facts }) => facts),
        members: sight.membership.members,
      });
    return { ...sight, mismatch: mismatch ?? undefined };
  }

  async #readMetrics(
    adapter: QuorumAdapter,
    claim: GroupClaim,
    pods: readonly ObservedPod[],
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#ports;
    const read = async (pod: ObservedPod, due: AbortSignal) => {
      const at = addressOf(pod, claim);
      const before = this.#readings.get(pod.facts.uid);
      const answer = at && (await adapter.peerMetrics?.(at, due));
      const now =
        answer?.kind === 'ok' ? withReading(before, answer.value, clock.wallMs()) : before;
      return now ? [[pod.facts.uid, now] as const] : [];
    };
    const all = await within(clock, PROBE_MS, signal, (due) =>
      Promise.all(pods.map((pod) => read(pod, due))),
    );
    this.#readings = new Map(all.flat());
  }

  /** A Collector's metrics count for the members whose own the operator has not read. */
  async #samples(podUids: readonly string[]): Promise<readonly PeerSample[]> {
    const { analysis, clock } = this.#ports;
    const nowMs = clock.wallMs();
    const own = [...this.#readings].flatMap(([uid, each]) => samplesOf(uid, each, nowMs));
    const others = podUids.filter((uid) => own.every(({ podUid }) => podUid !== uid));
    const { samples } = await analysis
      .query({ kind: 'peers', podUids: others, nowMs })
      .catch(() => ({ samples: [] }));
    return [...own, ...samples];
  }

  /** Asks the leader to transfer the leadership, if the group is unchanged since the last probe. */
  async move(
    claim: GroupClaim,
    { from, to, term }: LeaderMove,
    signal: AbortSignal,
  ): Promise<ChangeOutcome> {
    if (SYSTEM_KINDS[claim.target.system] !== 'consensus')
      return await this.#sendToGroup(claim, signal, (adapter, group, due) =>
        adapter.moveLeader(group, { from, to, term: BigInt(term) }, due),
      );
    const { clusterId = '', members = [] } = this.#membership ?? {};
    const [leader, successor] = [from, to].map(
      (name) => members.find((each) => each.name === name)?.id,
    );
    if (!(leader && successor)) return { kind: 'refused', reason: `${from} is gone` };
    const voters = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
    const expected = { clusterId, leader, term: BigInt(term), voters };
    return await this.#sendTo(claim, from, signal, (adapter, at, due) =>
      adapter.moveLeader(at, successor, expected, due),
    );
  }

  /** Asks the leader to change the membership, if the group is as expected. */
  change(
    claim: GroupClaim,
    { leader, change, expected }: MemberChangeRequest,
    signal: AbortSignal,
  ): Promise<ChangeOutcome> {
    return this.#sendTo(
      claim,
      leader,
      signal,
      async (adapter, at, due) =>
        (await adapter.changeMembers?.(at, change, expected, due)) ?? {
          kind: 'refused',
          reason: 'only the controller that manages the database can change its members',
        },
    );
  }

  /** Changes one member of a group with a primary. */
  changeMember(
    claim: GroupClaim,
    call: 'fence' | 'disconnect' | 'reload' | 'restart',
    member: string,
    signal: AbortSignal,
  ): Promise<ChangeOutcome> {
    return this.#sendToGroup(claim, signal, (adapter, group, due) =>
      adapter[call]?.(group, member, due),
    );
  }

  async #sendToGroup(
    { workload, target }: GroupClaim,
    signal: AbortSignal,
    call: (
      adapter: ReplicationAdapter,
      group: ReplicatedGroup,
      due: AbortSignal,
    ) => Promise<ChangeOutcome> | undefined,
  ): Promise<ChangeOutcome> {
    const { leadership, clock } = this.#ports;
    const [{ group }, adapter] = [this.#replication, this.#connection?.adapter];
    const unable = { kind: 'refused', reason: `${target.system} has no such operation` } as const;
    if (!(group && adapter && 'observe' in adapter)) return unable;
    if (!leadership.mayWrite(workload.ref.namespace)) return NO_LEASE;
    return await within(
      clock,
      CHANGE_MS,
      signal,
      async (due) => (await call(adapter, group, due)) ?? unable,
    );
  }

  async #sendTo(
    claim: GroupClaim,
    member: string,
    signal: AbortSignal,
    call: (adapter: QuorumAdapter, at: MemberAddress, due: AbortSignal) => Promise<ChangeOutcome>,
  ): Promise<ChangeOutcome> {
    const { state, leadership, clock } = this.#ports;
    const pod = state.podsOf(claim.workload.ref.uid).find(({ facts }) => facts.name === member);
    const [at, adapter] = [pod && addressOf(pod, claim), this.#connection?.adapter];
    if (!(at && adapter) || 'observe' in adapter)
      return { kind: 'refused', reason: `${member} is gone` };
    if (!leadership.mayWrite(claim.workload.ref.namespace)) return NO_LEASE;
    return await within(clock, CHANGE_MS, signal, (due) => call(adapter, at, due));
  }

  /** Ends the connections. */
  close(): void {
    this.#connection?.adapter.close();
    this.#connection = null;
  }

  /** Returns the adapter (a new one if the credentials have changed), or why there is none. */
  async #connect({
    workload,
    target,
  }: GroupClaim): Promise<QuorumAdapter | ReplicationAdapter | string> {
    const { databases } = this.#ports;
    const read = await databases.access(workload.ref, target);
    if (typeof read === 'string') return read;
    const access = JSON.stringify([target.system, read]);
    if (this.#connection?.access !== access) this.close();
    const adapter = this.#connection?.adapter ?? databases.adapters[target.system]?.(read);
    if (adapter === undefined) return `there is no adapter for ${target.system}`;
    this.#connection = { access, adapter };
    return this.#connection.adapter;
  }
}
