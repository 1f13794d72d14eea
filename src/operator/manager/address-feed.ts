// SPDX-License-Identifier: Apache-2.0
/** Brings the receiver the addresses of pods, and proves on request that they are current. Runs on every replica. */
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import { sharedMonoMs } from '../../ingestion/otlp/peers/peer-messages.ts';
import type { AddressedPod, AddressUpdate } from '../../ingestion/otlp/trust/address-book.ts';
import { canonicalAddress, SenderEntries } from '../../ingestion/otlp/trust/sender-entries.ts';
import { OptionalWatch } from '../../kubernetes/cache/watches/optional-watch.ts';
import { logWatchNote } from '../../kubernetes/cache/watches/watch-log.ts';
import type { Watches } from '../../kubernetes/cache/watches/watches.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import type { Transport } from '../../kubernetes/client/transport/transport.ts';
import { Reflector } from '../../kubernetes/client/watch/reflector.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { watchedForm } from '../../kubernetes/objects/trimmed.ts';

export interface AddressFeedOptions {
  readonly config: {
    readonly otlpTrustedSenders: readonly string[];
    readonly otlpRelays: readonly string[];
    readonly watchNamespaces: readonly string[];
    readonly shard: string;
  };
  readonly watches: Pick<Watches, 'onChange' | 'podsAge'>;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly log: Log;
  readonly onUpdate: (update: AddressUpdate) => void;
}

/** The time between two proofs of one namespace, which limits the API requests that new connections can cause. */
const PROOF_PAUSE_MS = 1_500;
/** A slow proof is this old when it is done. */
const PROOF_TAKES_MS = 4_500;
/** The receiver's heap is small, so a long list comes in parts. */
const PODS_PER_UPDATE = 1_000;
/** Others may have the addresses of a pod in these phases. */
const FINISHED = ['Succeeded', 'Failed'];

/** `undefined`: the pod has no address of its own now. */
const addressedPod = (raw: object): AddressedPod | undefined => {
  if (at(raw, 'spec', 'hostNetwork') === true || FINISHED.includes(textAt(raw, 'status', 'phase')))
    return undefined;
  const all = listAt(raw, 'status', 'podIPs').map((each) => textAt(each, 'ip'));
  const addresses = new Set([textAt(raw, 'status', 'podIP'), ...all].map(canonicalAddress));
  addresses.delete('');
  if (addresses.size === 0) return undefined;
  const endsAtMs = Date.parse(textAt(raw, 'metadata', 'deletionTimestamp'));
  return {
    uid: textAt(raw, 'metadata', 'uid'),
    namespace: textAt(raw, 'metadata', 'namespace'),
    name: textAt(raw, 'metadata', 'name'),
    serviceAccount: textAt(raw, 'spec', 'serviceAccountName') || 'default',
    addresses: [...addresses],
    createdAtMs: Date.parse(textAt(raw, 'metadata', 'creationTimestamp')),
    ...(Number.isFinite(endsAtMs) && { endsAtMs }),
  };
};

/** The namespaces of listed ServiceAccounts that the operator does not always watch. */
const unwatchedNamespaces = (config: AddressFeedOptions['config']): readonly string[] => {
  if (config.shard === '' && config.watchNamespaces.length === 0) return [];
  const { namespaces } = new SenderEntries([...config.otlpTrustedSenders, ...config.otlpRelays]);
  return [...namespaces].filter((each) => !config.watchNamespaces.includes(each));
};

export class AddressFeed {
  readonly #options: AddressFeedOptions;
  /** The caches' own objects, by namespace and name. */
  readonly #pods = new Map<string, object>();
  /** By namespace. */
  readonly #extra = new Map<string, { reflector: Reflector; watch: OptionalWatch }>();
  readonly #stopping = new AbortController();
  /** The pause after the last proof, by namespace. */
  readonly #pauses = new Map<string, Promise<void>>();
  /** By uid; `undefined`: the pod is gone. */
  readonly #changed = new Map<string, AddressedPod | undefined>();
  readonly #nodes = new Set<string>();
  #isSynced: boolean = false;

  constructor(options: AddressFeedOptions) {
    const { config, watches, transport, clock, log } = options;
    this.#options = options;
    watches.onChange((resource, { namespace, name, object }) => {
      if (resource === 'pods' && !this.#extra.has(namespace))
        this.#take(`${namespace}/${name}`, object);
    });
    for (const namespace of unwatchedNamespaces(config)) {
      const place = { type: BUILT_IN.pods, namespace, transport, clock };
      const reflector = new Reflector({
        ...place,
        ...watchedForm(BUILT_IN.pods),
        random: Math.random,
        onNote: (note) => logWatchNote(log, `${namespace}/pods`, note),
      });
      reflector.onChange(({ type, key, object }) =>
        this.#take(key, type === 'deleted' ? null : object),
      );
      this.#extra.set(namespace, {
        reflector,
        watch: new OptionalWatch({ ...place, log, reflector }),
      });
    }
  }

  /** Call it when the other watches have their first lists. */
  async start(): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    await Promise.all([...this.#extra.values()].map(({ watch }) => watch.start()));
    this.#isSynced = true;
    this.#flush();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all([...this.#extra.values()].map(({ watch }) => watch.stop()));
  }

  /** Sends everything again, for a new receiver. */
  resend(): void {
    for (const raw of this.#pods.values()) this.#note(undefined, raw);
    this.#flush();
  }

  /** Answers with an update that has a `proof`. Never rejects. */
  async prove(namespace: string): Promise<void> {
    const { watches, clock, onUpdate } = this.#options;
    await this.#pauses.get(namespace);
    if (this.#stopping.signal.aborted) return;
    const reflector = this.#extra.get(namespace)?.reflector;
    const age = (maxMs: number) => reflector?.age(maxMs) ?? watches.podsAge(namespace, maxMs);
    // The first call starts a proof, and the second accepts it even if it was slow.
    const ageMs = await age(PROOF_PAUSE_MS)
      .then((young) => young ?? age(PROOF_TAKES_MS))
      .catch(() => null);
    const pause = clock.sleep(PROOF_PAUSE_MS, this.#stopping.signal);
    this.#pauses.set(namespace, pause);
    void pause.then(() => this.#pauses.delete(namespace));
    this.#flush();
    onUpdate({ proof: { namespace, atMs: ageMs === null ? null : sharedMonoMs() - ageMs } });
  }

  #take(key: string, raw: object | null): void {
    const wasEmpty = this.#changed.size + this.#nodes.size === 0;
    this.#note(this.#pods.get(key), raw ?? undefined);
    if (raw === null) this.#pods.delete(key);
    else this.#pods.set(key, raw);
    if (wasEmpty && this.#changed.size + this.#nodes.size > 0) setImmediate(() => this.#flush());
  }

  #note(old: object | undefined, raw: object | undefined): void {
    const [before, now] = [old && addressedPod(old), raw && addressedPod(raw)];
    const node = textAt(raw, 'status', 'hostIP');
    if (node !== '' && node !== textAt(old, 'status', 'hostIP'))
      this.#nodes.add(canonicalAddress(node));
    if (isDeepStrictEqual(before, now)) return;
    // Sent at once, or a pod that came and went within one turn would leave no trace.
    if (before !== undefined && this.#changed.has(before.uid)) this.#flush();
    if (before !== undefined) this.#changed.set(before.uid, undefined);
    if (now !== undefined) this.#changed.set(now.uid, now);
  }

  #flush(): void {
    const { onUpdate } = this.#options;
    const changed = [...this.#changed];
    const nodes = [...this.#nodes];
    this.#changed.clear();
    this.#nodes.clear();
    for (let first = 0; first < changed.length; first += PODS_PER_UPDATE) {
      const part = changed.slice(first, first + PODS_PER_UPDATE);
      onUpdate({
        gone: part.flatMap(([uid, pod]) => (pod ? [] : uid)),
        pods: part.flatMap(([, pod]) => pod ?? []),
      });
    }
    onUpdate({ nodes, isSynced: this.#isSynced });
  }
}
