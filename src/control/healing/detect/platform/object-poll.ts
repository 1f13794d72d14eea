// SPDX-License-Identifier: Apache-2.0
/**
 * Lists the objects of the platform at intervals. Their faults count only after minutes, and watches would cost a
 * connection for each kind and namespace of a shard.
 */

import type { ApiReply } from '../../../../base/domain/cluster/cluster.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { MonoMs, UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ControllerPorts } from '../../../../kubernetes/cache/ports.ts';
import { BUILT_IN } from '../../../../kubernetes/client/resource.ts';
import { PLATFORM_KINDS } from '../../../../kubernetes/objects/platform/kinds.ts';
import {
  isTelling,
  type PlatformObject,
  platformObject,
} from '../../../../kubernetes/objects/platform/platform-object.ts';
import { afterFailure } from '../../../../kubernetes/objects/platform/retries.ts';
import { listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';

/**
 * Pauses between two reads of a kind. A long list is read less often. After a denial the pause is long, because
 * frequent denials would fire the alert HomeostatRightMissing.
 */
const PAUSE_MS = {
  least: 30_000,
  perObject: 100,
  most: 300_000,
  hurried: 10_000,
  absent: 120_000,
  denied: 1_800_000,
} as const;
/** How many objects of one kind are kept for one namespace. */
const MAX_OBJECTS = 500;
const FIELD_SELECTORS: Readonly<Record<string, string>> = {
  services: 'spec.type=LoadBalancer',
  namespaces: 'status.phase=Terminating',
};

/** The objects of one kind, and the state of its poll. */
interface Collection {
  readonly group: string;
  readonly resource: string;
  readonly isCustom?: true;
  /** Missing until discovery has found it. */
  served?: { readonly version: string; readonly kind: string } | undefined;
  /** `Unknown`: it was not read yet, or its last read has failed. */
  state: 'Unknown' | 'Read' | 'Denied';
  objects: readonly PlatformObject[];
  readMs: UnixMs;
  /** When the next read is due; `Infinity` while one is under way. */
  dueMs: MonoMs;
}

const UNREAD = { state: 'Unknown', objects: [], readMs: 0, dueMs: -Infinity } as const;

/** Keeps the objects that a rule can use. If a namespace has too many, the healthy ones are dropped first. */
const bounded = (all: readonly PlatformObject[]): readonly PlatformObject[] =>
  [...Map.groupBy(all.filter(isTelling), ({ ref }) => ref.namespace)].flatMap(
    ([namespace, objects]) =>
      // Objects without a namespace, such as Nodes, are all kept.
      namespace === ''
        ? objects
        : objects.sort((a, b) => Number(a.isWell) - Number(b.isWell)).slice(0, MAX_OBJECTS),
  );

/** Compares each condition with the last read, so that the retry of a failed object does not look like progress. */
const withEarlierFailures = (
  all: readonly PlatformObject[],
  earlier: readonly PlatformObject[],
) => {
  const before = new Map(earlier.map(({ ref, trouble }) => [ref.uid, trouble]));
  return all.map((each) =>
    each.trouble
      ? { ...each, trouble: afterFailure(each.trouble, before.get(each.ref.uid)) }
      : each,
  );
};

export class ObjectPoll {
  readonly #ports: Pick<ControllerPorts, 'cluster' | 'clock' | 'log'>;
  readonly #collections: readonly Collection[];

  /** @param kinds as `RESOURCE.GROUP` */
  constructor(ports: Pick<ControllerPorts, 'cluster' | 'clock' | 'log'>, kinds: readonly string[]) {
    this.#ports = ports;
    this.#collections = [
      ...[BUILT_IN.nodes, BUILT_IN.services, ...PLATFORM_KINDS].map((served) => ({
        ...served,
        served,
        ...UNREAD,
      })),
      ...[...new Set(kinds)].map((each) => {
        const [resource = '', ...group] = each.split('.');
        return { resource, group: group.join('.'), isCustom: true, ...UNREAD } as const;
      }),
    ];
  }

  objects(): readonly PlatformObject[] {
    return this.#collections.flatMap(({ objects }) => objects);
  }

  /** Says whether and when a kind was last read; `undefined`: it is not polled. */
  readingOf({
    apiVersion,
    kind,
  }: Pick<WorkloadRef, 'apiVersion' | 'kind'>): Pick<Collection, 'state' | 'readMs'> | undefined {
    const inGroup = this.#collections.filter(
      // Removing the version leaves the group: `apps` of `apps/v1`, and the empty group of `v1`.
      ({ group }) => group === apiVersion.replace(/\/?[^/]*$/, ''),
    );
    return (
      inGroup.find(({ served }) => served?.kind === kind) ??
      // Before discovery, the kind of a custom resource is not known, so any such collection of the group may be the
      // one.
      inGroup.find(({ served, state }) => !served && state === 'Unknown')
    );
  }

  /** Brings the next read of the matching kinds forward, because workloads show that they may have changed. */
  hurry(resources: RegExp): void {
    const { clock } = this.#ports;
    for (const each of this.#collections) {
      const isBeingRead = each.dueMs === Infinity;
      if (each.state !== 'Read' || isBeingRead || !resources.test(each.resource)) continue;
      // `PAUSE_MS.hurried` after the last read. `readMs` is a wall time, and is converted to the monotonic clock.
      const earliestMs = clock.monoMs() + each.readMs + PAUSE_MS.hurried - clock.wallMs();
      each.dueMs = Math.min(each.dueMs, earliestMs);
    }
  }

  /** Starts the reads that are due. */
  round(): void {
    const { clock } = this.#ports;
    for (const each of this.#collections.filter(({ dueMs }) => dueMs <= clock.monoMs())) {
      each.dueMs = Infinity;
      void this.#read(each)
        .catch(() => PAUSE_MS.least)
        .then((pauseMs) => {
          each.dueMs = clock.monoMs() + pauseMs;
        });
    }
  }

  /**
   * Reads one kind, and updates its collection.
   * @returns the time until the next read
   */
  async #read(collection: Collection): Promise<number> {
    const { clock, log } = this.#ports;
    const { group, resource } = collection;
    const wasDenied = collection.state === 'Denied';
    const readMs = clock.wallMs();
    const reply = await this.#list(collection);
    const { served } = collection;
    if (reply?.kind === 'ok' && served) {
      const items = listAt(reply.body, 'items');
      const now = bounded(items.map((raw) => platformObject({ ...served, group }, Object(raw))));
      const objects = collection.isCustom ? withEarlierFailures(now, collection.objects) : now;
      Object.assign(collection, { state: 'Read', objects, readMs });
      return Math.min(PAUSE_MS.most, PAUSE_MS.least + PAUSE_MS.perObject * items.length);
    }
    const status = reply?.kind === 'refused' ? reply.status : undefined;
    // The kind is not installed, so it is known to have no objects. It may come back in another version.
    if (reply === null || status === 404) {
      Object.assign(collection, { state: 'Read', objects: [], readMs });
      if (collection.isCustom) collection.served = undefined;
      return PAUSE_MS.absent;
    }
    // A passing failure: the last objects are kept, but no longer count as current.
    if (status !== 403) {
      collection.state = 'Unknown';
      return PAUSE_MS.least;
    }
    Object.assign(collection, { state: 'Denied', objects: [] });
    // The long pause begins only with the second denial: the roles of an upgrade may arrive just after its pods.
    if (wasDenied) return PAUSE_MS.denied;
    log.warn(`faults of ${resource} are not reported`, {
      reason:
        'the operator may not list them: upgrade its roles, or check the chart value platform.kinds',
    });
    return PAUSE_MS.absent;
  }

  /** `null`: the kind is not installed. */
  async #list(collection: Collection): Promise<ApiReply | null> {
    const { group, resource, isCustom } = collection;
    const failure = collection.served ? null : await this.#discover(collection);
    if (collection.served === undefined) return failure;
    const fieldSelector = isCustom ? undefined : FIELD_SELECTORS[resource];
    const { version } = collection.served;
    return this.#ports.cluster.send({
      verb: 'list',
      group,
      version,
      resource,
      ...(fieldSelector && { fieldSelector }),
    });
  }

  /**
   * Sets `served` to the most preferred version that has the kind.
   * @returns the reply of a request that failed, or `null`
   */
  async #discover(collection: Collection): Promise<ApiReply | null> {
    const { group, resource } = collection;
    const read = (version: string) =>
      this.#ports.cluster.send({ verb: 'get', group, version, resource: '' });
    const versions = await read('');
    if (versions.kind !== 'ok') return versions;
    for (const version of listAt(versions.body, 'versions').map((each) =>
      textAt(each, 'version'),
    )) {
      const reply = await read(version);
      if (reply.kind !== 'ok') return reply;
      const entry = listAt(reply.body, 'resources').find(
        (each) => textAt(each, 'name') === resource,
      );
      if (entry === undefined) continue;
      collection.served = { version, kind: textAt(entry, 'kind') };
      break;
    }
    return null;
  }
}
