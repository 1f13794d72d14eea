// SPDX-License-Identifier: Apache-2.0
/**
 * Identifies the sender of a connection by its source address.
 *
 * Addresses are reused, and the watch of pods may lag or break unnoticed. So a connection counts as a pod's only while
 * that watch is proven to be recent, and for good once it is proven to be newer than the connection: an outage of the
 * API server then changes nothing. A connection that was open when a pod gave up its address could be that pod's or its
 * successor's, so its sender must connect again.
 */
import { setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { MonoMs, UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Attribution, SenderName } from '../../../base/domain/telemetry/sender.ts';
import { canonicalAddress, SenderEntries } from './sender-entries.ts';

/** A pod that has addresses of its own and has not finished. */
export interface AddressedPod {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly serviceAccount: string;
  readonly addresses: readonly string[];
  readonly createdAtMs: UnixMs;
  /** The end of its grace period, if it is being deleted. */
  readonly endsAtMs?: UnixMs;
}

/** What the main thread has learned from the API server. */
export interface AddressUpdate {
  readonly pods?: readonly AddressedPod[];
  /** The uids of pods that have finished or are deleted. */
  readonly gone?: readonly string[];
  /** Addresses of nodes. */
  readonly nodes?: readonly string[];
  /** The first lists of pods are complete. */
  readonly isSynced?: boolean;
  /** All changes of a namespace's pods up to `atMs` have been sent; `null`: that could not be proven. */
  readonly proof?: { readonly namespace: string; readonly atMs: MonoMs | null };
}

/** The entries of `--otlp-trusted-senders` and `--otlp-relays`. */
export interface ListedSenders {
  readonly trustedSenders?: readonly string[];
  readonly relays?: readonly string[];
}

/** How long a kubelet may take to report that a pod has got or lost an address. */
export const STATUS_LAG_MS = 4_000;
/** The oldest proof that identifies a new connection. One proof after the other, each as slow as may be, stays within it. */
export const MAX_PROOF_AGE_MS = 10_000;
/** How long a pod may still run after its deletion. Until then its address must not pass as unknown. */
export const LINGER_MS = 30_000;
/** An address that has stayed unknown is awaited again after this time without a connection. */
const FORGET_MS = 600_000;
/** Of about 550 bytes each. Further pods are unattributed. */
const MAX_PODS = 40_000;
const MAX_NODES = 10_000;
/** Addresses with neither a pod nor a connection. */
const MAX_IDLE = 4_096;

/** Port-forwards come from these, whatever the status of a pod says. */
const LOCALHOST: ReadonlySet<string> = new Set(['127.0.0.1', '::1']);
const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1';

interface Place {
  pods: readonly AddressedPod[];
  connections: number;
  /** How often a pod has given up the address. */
  releases: number;
  /** Until then a pod is expected to show up with the address. */
  awaitedUntilMs: MonoMs;
  /** When the last connection closed; `null`: there was none since the last release. */
  usedAtMs: MonoMs | null;
}

interface Proof {
  provenAtMs: MonoMs;
  /** A proof of this time or later confirms all connections so far. */
  neededAtMs: MonoMs;
  isAsked: boolean;
  hasFailed: boolean;
}

/** One connection. */
export interface Origin {
  readonly address: string;
  readonly place: Place;
  readonly releases: number;
  readonly openedAtMs: MonoMs;
  readonly openedWallMs: UnixMs;
  /** Who the sender is if it is no pod. */
  readonly asAddress: Attribution;
  /** Its address is listed by itself, or cannot be a pod's. */
  readonly isFixed: boolean;
}

export interface AddressBookOptions extends ListedSenders {
  /** `monoMs` is the clock of {@link AddressUpdate.proof}. */
  readonly clock: { monoMs(): MonoMs; wallMs(): UnixMs };
  /** Asks for a proof, at most once for a namespace until it is answered. */
  readonly onProofWanted: (namespace: string) => void;
  /** Called for each pod that finds no room. */
  readonly onFull: () => void;
}

export class AddressBook {
  readonly #options: AddressBookOptions;
  readonly #trusted: SenderEntries;
  readonly #relays: SenderEntries;
  readonly #pods = new Map<string, AddressedPod>();
  readonly #places = new Map<string, Place>();
  /** Oldest first. */
  readonly #idle = new Map<string, Place>();
  readonly #nodes = new Map<string, true>();
  readonly #proofs = new Map<string, Proof>();
  #isSynced: boolean = false;

  constructor(options: AddressBookOptions) {
    this.#options = options;
    this.#trusted = new SenderEntries(options.trustedSenders);
    this.#relays = new SenderEntries(options.relays);
  }

  update({ pods = [], gone = [], nodes = [], isSynced, proof }: AddressUpdate): void {
    for (const uid of gone) this.#put(uid, undefined);
    for (const pod of pods) this.#put(pod.uid, pod);
    for (const address of nodes) setNewest(this.#nodes, address, true, MAX_NODES);
    if (isSynced) this.#isSynced = true;
    if (proof !== undefined) this.#takeProof(proof);
  }

  /** Notes a new connection. The caller must `close` it. */
  open(remoteAddress: string): Origin {
    const { clock } = this.#options;
    const address = canonicalAddress(remoteAddress);
    const place = this.#use(address);
    const nowMs = clock.monoMs();
    const isNew = place.usedAtMs === null || nowMs - place.usedAtMs > FORGET_MS;
    if (isNew && place.connections === 0)
      place.awaitedUntilMs = Math.max(place.awaitedUntilMs, nowMs + STATUS_LAG_MS);
    place.connections += 1;
    const [trusted, relays] = [this.#trusted, this.#relays];
    return {
      address,
      place,
      releases: place.releases,
      openedAtMs: nowMs,
      openedWallMs: clock.wallMs(),
      asAddress: listed(
        { kind: 'address', address },
        trusted.covers(address),
        relays.covers(address),
      ),
      isFixed: [LOCALHOST, trusted.addresses, relays.addresses].some((each) => each.has(address)),
    };
  }

  close({ address, place, releases }: Origin): void {
    place.connections -= 1;
    if (releases === place.releases) place.usedAtMs = this.#options.clock.monoMs();
    this.#rest(address, place);
  }

  /** Whether a new connection should wait, since an update is likely to identify it. */
  isAwaited(origin: Origin): boolean {
    const found = this.#find(origin);
    if (typeof found === 'string') return found === 'awaited';
    const proof = this.#proofFor(origin, found);
    // Half, so that the proof does not expire before the next one is in.
    const isOld = this.#options.clock.monoMs() - proof.provenAtMs > MAX_PROOF_AGE_MS / 2;
    return isOld && !proof.hasFailed;
  }

  /** Who sends the request that begins now; `null`: the sender must connect and send again. */
  attribute(origin: Origin): Attribution | null {
    const found = this.#find(origin);
    if (found === 'awaited' || found === 'reused') return null;
    if (found === 'noPod') return origin.asAddress;
    const recentMs = this.#options.clock.monoMs() - MAX_PROOF_AGE_MS;
    const neededMs = Math.min(origin.openedAtMs + STATUS_LAG_MS, recentMs);
    if (found === 'shared' || this.#proofFor(origin, found).provenAtMs < neededMs)
      return { sender: { kind: 'address', address: origin.address } };
    const { namespace, serviceAccount, name: pod } = found;
    const account = `${namespace}/${serviceAccount}`;
    const sender = { kind: 'pod', namespace, serviceAccount, pod } as const;
    const [isTrusted, isRelay] = [
      this.#trusted.accounts.has(account),
      this.#relays.accounts.has(account),
    ];
    return isTrusted || isRelay
      ? listed(sender, isTrusted, isRelay)
      : { sender, speaksFor: [namespace] };
  }

  #find(origin: Origin): AddressedPod | 'noPod' | 'shared' | 'awaited' | 'reused' {
    const { address, place, openedWallMs } = origin;
    if (origin.isFixed) return 'noPod';
    if (origin.releases !== place.releases) return 'reused';
    // The pod of a lost node stays in the API server, while its address may be given out again.
    const [pod, other] = place.pods.filter(
      ({ endsAtMs }) => endsAtMs === undefined || openedWallMs < endsAtMs + LINGER_MS,
    );
    if (other !== undefined) return 'shared';
    if (pod !== undefined) return pod.createdAtMs > openedWallMs ? 'reused' : pod;
    if (isLoopback(address) || this.#nodes.has(address)) return 'noPod';
    const isAwaited = !this.#isSynced || this.#options.clock.monoMs() < place.awaitedUntilMs;
    return isAwaited ? 'awaited' : 'noPod';
  }

  /** Also asks for the proof that confirms the connection. */
  #proofFor({ openedAtMs }: Origin, { namespace }: AddressedPod): Proof {
    let proof = this.#proofs.get(namespace);
    if (proof === undefined) {
      const never = Number.NEGATIVE_INFINITY;
      proof = { provenAtMs: never, neededAtMs: never, isAsked: false, hasFailed: false };
      setNewest(this.#proofs, namespace, proof, MAX_PODS);
    }
    proof.neededAtMs = Math.max(proof.neededAtMs, openedAtMs + STATUS_LAG_MS);
    this.#ask(namespace, proof);
    return proof;
  }

  #ask(namespace: string, proof: Proof): void {
    if (proof.isAsked || proof.provenAtMs >= proof.neededAtMs) return;
    proof.isAsked = true;
    this.#options.onProofWanted(namespace);
  }

  #takeProof({ namespace, atMs }: NonNullable<AddressUpdate['proof']>): void {
    const proof = this.#proofs.get(namespace);
    if (proof === undefined) return;
    proof.isAsked = false;
    // Failures are not retried for ever, since the namespace may no longer be watched. The next request asks again.
    const isGivenUp = atMs === null && this.#options.clock.monoMs() - proof.neededAtMs > FORGET_MS;
    proof.hasFailed = atMs === null && !isGivenUp;
    proof.provenAtMs = Math.max(proof.provenAtMs, atMs ?? proof.provenAtMs);
    if (!isGivenUp) this.#ask(namespace, proof);
  }

  #put(uid: string, pod: AddressedPod | undefined): void {
    const before = this.#pods.get(uid);
    if (before === undefined && pod !== undefined && this.#pods.size >= MAX_PODS) {
      this.#options.onFull();
      return;
    }
    if (pod === undefined) this.#pods.delete(uid);
    else this.#pods.set(uid, pod);
    for (const address of new Set([...(before?.addresses ?? []), ...(pod?.addresses ?? [])])) {
      const place = this.#use(address);
      const others = place.pods.filter((each) => each.uid !== uid);
      if (pod?.addresses.includes(address)) {
        place.pods = others.concat(pod);
        // It may have been that of a node which is gone.
        this.#nodes.delete(address);
        continue;
      }
      place.pods = others;
      place.releases += 1;
      place.awaitedUntilMs = this.#options.clock.monoMs() + LINGER_MS;
      place.usedAtMs = null;
      this.#rest(address, place);
    }
  }

  #use(address: string): Place {
    const place = this.#places.get(address) ??
      this.#idle.get(address) ?? {
        pods: [],
        connections: 0,
        releases: 0,
        awaitedUntilMs: 0,
        usedAtMs: null,
      };
    this.#idle.delete(address);
    this.#places.set(address, place);
    return place;
  }

  #rest(address: string, place: Place): void {
    if (place.connections > 0 || place.pods.length > 0) return;
    this.#places.delete(address);
    setNewest(this.#idle, address, place, MAX_IDLE);
  }
}

/** A sender on both lists gets the lesser right. */
const listed = (sender: SenderName, isTrusted: boolean, isRelay: boolean): Attribution => {
  if (isRelay) return { sender, isRelay };
  return isTrusted ? { sender, speaksFor: '*' } : { sender };
};
