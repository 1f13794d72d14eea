// SPDX-License-Identifier: Apache-2.0
/** Objects from files, made to look as the API server lists them. People remove uids, and save only some kinds. */

import { WATCHED_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { isRecord } from '../../base/domain/runtime/json.ts';
import { maskedLines } from '../../base/domain/telemetry/log-text.ts';
import { counted } from '../../base/domain/text/format.ts';
import { redact } from '../../base/domain/text/redact.ts';
import type { ResourceType } from '../../kubernetes/client/resource.ts';
import { isCustomGroup } from '../../kubernetes/objects/platform/kinds.ts';
import { at, listAt, textAt, timeAt } from '../../kubernetes/objects/raw-json.ts';
import { keyOf, nameIn, SCANNED, SCANNED_PLATFORM_KINDS } from '../../offline/scan/inventory.ts';
import type { Source } from '../../offline/scan/source.ts';
import { newestTimeMs } from '../../offline/scan/timestamps.ts';
import { kindByFields, presentForm } from './present-form.ts';

/** kubectl prints nothing for a kind without objects, so only the absence of these says that they were left out. */
const IN_EVERY_CLUSTER = ['Pod', 'Deployment', 'ReplicaSet', 'Service', 'Event', 'Node'];
/** What kubectl and the kubelet write in the place of a log. */
const NO_LOG =
  /^\s*(?:Request log error: |Error from server|unable to retrieve container logs|failed to try resolving symlinks)/;
const ABSENT = 'not in the input';

/** A placeholder such as `REDACTED` is the same for all objects. */
const uidIn = (holder: unknown): string | undefined =>
  /[1-9]/.test(textAt(holder, 'uid')) ? textAt(holder, 'uid') : undefined;

const typeOf = (raw: unknown, kind: string) => {
  const [, group] = /^(.*)\//.exec(textAt(raw, 'apiVersion')) ?? [];
  // Knative has a Service too, and OpenKruise a StatefulSet.
  const isBuiltIn = group === undefined || ['events.k8s.io', 'extensions'].includes(group);
  return SCANNED.find((each) => each.kind === kind && (isBuiltIn || each.group === group));
};

const customType = (raw: unknown, kind: string): ResourceType | undefined => {
  const [group = '', version = ''] = textAt(raw, 'apiVersion').split('/');
  const namespaced = textAt(raw, 'metadata', 'namespace') !== '';
  return isCustomGroup(group) && /^\w+$/.test(kind)
    ? { group, version, kind, namespaced, resource: kind.toLowerCase() }
    : undefined;
};

/** In an unknown kind, a field such as `startTime` may lie in the future. */
const datedParts = (raw: object) => ({
  metadata: at(raw, 'metadata'),
  conditions: at(raw, 'status', 'conditions'),
});

/** Several groups may have a kind of one name. */
const idOf = (type: ResourceType): string =>
  SCANNED.includes(type) ? type.kind : `${type.kind}.${type.group}`;

const isManifest = (raw: object, kind: string): boolean =>
  Object.keys(at(raw, 'status') ?? {}).length === 0 &&
  (kind === 'Pod' || (WATCHED_KINDS.some((each) => each.kind === kind) && newestTimeMs(raw) === 0));

const MAX = { skipped: 20, word: 100 } as const;

const shown = (text: string): string => JSON.stringify(redact(text).slice(0, MAX.word));

/** Says what is wrong with an object that was probably meant to be evaluated. Other kinds are ignored on purpose. */
const whyUnknown = (raw: object, kind: string): string | undefined => {
  const apiVersion = textAt(raw, 'apiVersion');
  if (kind === '') return 'it has no kind';
  const letters = kind.toLowerCase().replace(/[^a-z]/g, '');
  const alike = SCANNED.find((each) => [each.kind.toLowerCase(), each.resource].includes(letters));
  if (/\..*\//.test(apiVersion) && !apiVersion.startsWith(`${alike?.group}/`)) return undefined;
  const meant = alike?.kind ?? kindByFields(raw);
  if (meant === kind) return `its apiVersion ${shown(apiVersion)} has no kind ${kind}`;
  return meant === ''
    ? undefined
    : `its kind ${shown(kind)} is unknown, and may be meant as ${meant}`;
};

export class SavedObjects implements Source {
  /** Each is read only if a problem needs it. */
  readonly logs = new Map<string, () => Promise<string | undefined>>();
  newestMs: UnixMs = 0;
  /** Of any kind. */
  count = 0;
  withStatus = 0;
  readonly isPartial = true;
  /** Pods and workloads that have no status, as in a manifest. */
  manifests = 0;
  readonly #skipped: { readonly what: string; readonly why: string }[] = [];
  #skippedCount = 0;
  readonly #custom = new Map<string, ResourceType>();
  /** By `idOf`, then by `keyOf`. */
  readonly #objects = new Map<string, Map<string, object>>();
  readonly #namespace: string;
  /** Also the kinds of the owners that objects name, and of those whose pods are refused. */
  readonly #expected = new Set([
    ...IN_EVERY_CLUSTER,
    ...SCANNED_PLATFORM_KINDS.map(({ kind }) => kind),
  ]);

  /** @param namespace of objects that name none */
  constructor(namespace = 'default') {
    this.#namespace = namespace;
  }

  /** Takes an object, a list, or an event of a watch. The items of a typed list do not repeat their kind. */
  add(raw: unknown, kindOfItems = ''): void {
    const kind = textAt(raw, 'kind') || kindOfItems || kindByFields(raw);
    const items = Array.isArray(raw) ? raw : at(raw, 'items');
    const watched = at(raw, 'object');
    if (Array.isArray(items)) for (const each of items) this.add(each, kind.replace(/List$/, ''));
    else if (kind !== '' && isRecord(raw)) this.#addObject(raw, kind);
    else if (isRecord(watched))
      this.#addObject(watched, textAt(watched, 'kind'), at(raw, 'type') === 'DELETED');
    else if (isRecord(raw) && at(raw, 'apiVersion') !== undefined)
      this.#skip(raw, whyUnknown(raw, ''));
  }

  /** The objects that could not be evaluated because of a mistake in them. */
  get skipped() {
    const more = this.#skippedCount - this.#skipped.length;
    return this.#skipped.concat(
      more > 0 ? { what: counted(more, 'more object'), why: 'similar mistakes' } : [],
    );
  }

  readonly list: Source['list'] = async ({ type, namespace, name }, take) => {
    const all = this.#objects.get(idOf(type));
    if (all === undefined) return this.#expected.has(type.kind) ? ABSENT : null;
    for (const raw of all.values()) {
      const own = nameIn(at(raw, 'metadata'));
      if (own.namespace === (namespace ?? own.namespace) && own.name === (name ?? own.name))
        take(this.#linked(raw, own.namespace));
    }
    return null;
  };

  readonly customKinds = async () => ({
    kinds: [...this.#custom.values()],
    unread: new Map(this.#custom.size === 0 ? [['custom kinds', ABSENT]] : []),
  });

  readonly log: NonNullable<Source['log']> = async ({ namespace, pod, container, previous }) => {
    const key = `${namespace}/${pod}/${container}`;
    const log =
      (previous && (await this.logs.get(`${key} previous`)?.())) || (await this.logs.get(key)?.());
    if (log === undefined) return ABSENT;
    return NO_LOG.test(log) ? 'could not be read when the files were saved' : maskedLines(log);
  };

  #skip(raw: object, why: string | undefined): void {
    if (why === undefined || !isRecord(at(raw, 'status') ?? at(raw, 'involvedObject'))) return;
    const { namespace, name } = nameIn(at(raw, 'metadata'));
    const what =
      name === '' ? 'an object' : `object ${shown(namespace ? `${namespace}/${name}` : name)}`;
    this.count += 1;
    this.#skippedCount += 1;
    if (this.#skipped.length < MAX.skipped) this.#skipped.push({ what, why });
  }

  #addObject(raw: object, kind: string, isDeleted = false): void {
    const type = typeOf(raw, kind) ?? customType(raw, kind);
    if (type === undefined) this.#skip(raw, whyUnknown(raw, kind));
    if (textAt(raw, 'metadata', 'name') === '') {
      // The bookmark of a watch has neither a name nor a time.
      if (type && newestTimeMs(raw) > 0) this.#skip(raw, `this ${type.kind} has no metadata.name`);
      return;
    }
    this.count += 1;
    const isCustom = type !== undefined && !SCANNED.includes(type);
    const ownMs = newestTimeMs(isCustom ? datedParts(raw) : raw);
    if (type || kind === 'Lease') this.newestMs = Math.max(this.newestMs, ownMs);
    if (type === undefined) return;
    if (isCustom) this.#custom.set(idOf(type), type);
    else if (isManifest(raw, kind)) {
      this.manifests += 1;
      return;
    }
    this.#store(raw, type, ownMs, isDeleted);
  }

  #store(raw: object, type: ResourceType, ownMs: UnixMs, isDeleted: boolean): void {
    const { kind, name, namespace: given } = nameIn(at(raw, 'metadata'), type.kind);
    this.withStatus += Number(at(raw, 'status') !== undefined);
    const namespace = type.namespaced ? given || this.#namespace : '';
    const key = keyOf({ kind, namespace, name });
    const createdMs =
      timeAt(raw, 'metadata', 'creationTimestamp') ?? timeAt(raw, 'status', 'startTime');
    const metadata = {
      ...Object(at(raw, 'metadata')),
      namespace,
      uid: uidIn(at(raw, 'metadata')) ?? key,
      resourceVersion: '0',
      creationTimestamp: new Date(createdMs ?? ownMs).toISOString(),
    };
    const same = this.#objects.getOrInsert(idOf(type), new Map());
    this.#expected.add(textAt(raw, 'metadata', 'ownerReferences', '0', 'kind'));
    if (at(raw, 'reason') === 'FailedCreate')
      this.#expected.add(textAt(raw, 'involvedObject', 'kind'));
    if (isDeleted) same.delete(key);
    else same.set(key, { ...presentForm(raw, idOf(type)), metadata });
  }

  /** Where either side of a reference has no uid, the name decides. */
  #linked(raw: object, namespace: string): object {
    const link = (reference: unknown) => {
      const to = { ...nameIn(reference), namespace };
      const key = keyOf(to);
      const target = textAt(this.#objects.get(to.kind)?.get(key), 'metadata', 'uid');
      return {
        ...Object(reference),
        uid: target === key ? key : (uidIn(reference) ?? (target || key)),
      };
    };
    const about = at(raw, 'involvedObject');
    if (about) return { ...raw, involvedObject: link(about) };
    const ownerReferences = listAt(raw, 'metadata', 'ownerReferences').map(link);
    return { ...raw, metadata: { ...Object(at(raw, 'metadata')), ownerReferences } };
  }
}
