// SPDX-License-Identifier: Apache-2.0
/** The leader and the other replicas, from the Lease and the pods of the own namespace. */
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { type Fields, parseJson } from '../../base/domain/runtime/json.ts';
import type { PeerEndpoint, PeerRole, PeerView } from '../../ingestion/otlp/peers/peer-messages.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';

/**
 * Annotation by which a replica says on its own pod how the others reach it. Whoever may write pods in the
 * operator's namespace is trusted with that.
 */
export const PEER_ANNOTATION = 'homeostat.dev/peer';

/** What a replica publishes about itself. The host is the pod IP, which the kubelet reports. */
export interface PeerAnnouncement {
  readonly identity: string;
  /** Replicas with different Leases have nothing to do with each other. */
  readonly lease: string;
  readonly port: number;
  /** Public key: X25519, 32 bytes in base64url. */
  readonly key: string;
}

/** What decides who leads. */
export interface PeerFacts {
  readonly own: PeerAnnouncement & { readonly podName: string };
  /** Pods of the namespace; `null`: not listed yet. */
  readonly pods: readonly KubeObject[] | null;
  /** Who holds the Lease, '' for nobody, and until when that may be believed; `null`: not known. */
  readonly holder: { readonly identity: string; readonly knownUntilMs: MonoMs } | null;
  /** True once the own term is over or the process stops. */
  readonly isLeaving: boolean;
}

const KEY = /^[A-Za-z0-9_-]{43}$/;
const ENDED: ReadonlySet<unknown> = new Set(['Succeeded', 'Failed']);

/** Parses the peer annotation of a pod; `null` when it is missing or invalid. */
export const readAnnouncement = ({ metadata }: KubeObject): PeerAnnouncement | null => {
  const value: Fields = Object(parseJson(metadata.annotations?.[PEER_ANNOTATION]));
  const { identity, lease, port, key } = value;
  if (typeof identity !== 'string' || identity === '' || typeof lease !== 'string') return null;
  if (typeof key !== 'string' || !KEY.test(key)) return null;
  const isPort = Number.isSafeInteger(port) && Number(port) > 0 && Number(port) < 65_536;
  return isPort ? { identity, lease, port: Number(port), key } : null;
};

/** The pod of a process: identities are the pod's name, `_`, and a part of their own. */
const podNameOf = (identity: string): string => identity.slice(0, identity.lastIndexOf('_'));

interface Peer extends PeerEndpoint {
  readonly podName: string;
}

const peersAmong = (pods: readonly KubeObject[], own: PeerFacts['own']): readonly Peer[] =>
  pods.flatMap((pod) => {
    const card = readAnnouncement(pod);
    const { podIP, phase } = (pod['status'] ?? {}) as { podIP?: unknown; phase?: unknown };
    const isPeer = card !== null && card.lease === own.lease && pod.metadata.name !== own.podName;
    if (!isPeer || typeof podIP !== 'string' || podIP === '' || ENDED.has(phase)) return [];
    const { identity, port, key } = card;
    return [{ podName: pod.metadata.name, identity, host: podIP, port, key }];
  });

const unknown = (why: string): PeerRole => ({ kind: 'unknown', why });

const roleOf = ({ own, holder, isLeaving }: PeerFacts, peers: readonly Peer[] | null): PeerRole => {
  if (isLeaving) return unknown('this replica is stopping');
  if (holder === null) return unknown('the holder of the Lease is unknown');
  const { identity, knownUntilMs: untilMs } = holder;
  if (identity === own.identity) return { kind: 'active', untilMs };
  if (peers === null) return unknown('the other replicas are not known yet');
  if (identity === '') return { kind: 'nobody', untilMs };
  const leader = peers.find((peer) => peer.identity === identity);
  if (leader !== undefined) {
    const { podName: _, ...active } = leader;
    return { kind: 'standby', active };
  }
  // A pod has one process at a time: the holder was an earlier process of this pod or of a peer's.
  const podName = podNameOf(identity);
  const isOver = podName === own.podName || peers.some((peer) => peer.podName === podName);
  return isOver
    ? { kind: 'nobody', untilMs }
    : unknown(`the leader, ${identity}, has not published its address`);
};

/** Determines the leader and the peers. In doubt the role is unknown, and no telemetry is acknowledged. */
export const peerView = (facts: PeerFacts): PeerView => {
  const peers = facts.pods === null ? null : peersAmong(facts.pods, facts.own);
  return {
    role: roleOf(facts, peers),
    peers: (peers ?? []).map(({ podName: _, ...peer }) => peer),
  };
};
