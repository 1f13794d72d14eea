// SPDX-License-Identifier: Apache-2.0

import { hash } from 'node:crypto';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import {
  ADDRESS,
  CLUSTER_ATTRIBUTES,
  CLUSTER_LABELS,
} from '../../../base/domain/telemetry/cluster-labels.ts';
import {
  type IdentityClaim,
  LABEL_ATTRIBUTE,
  POLLED_ATTRIBUTE,
  REPORTER_ATTRIBUTE,
  saidByOf,
} from '../../../base/domain/telemetry/identity-claim.ts';
import type { MetricSeries } from '../../../base/domain/telemetry/metrics.ts';
import type { SpeaksFor } from '../../../base/domain/telemetry/sender.ts';
import { type AttributeTable, type Columns, VALUE } from '../decode/columns.ts';
import { AttributeKey } from './attribute-key.ts';
import { ByteTable } from './byte-table.ts';
import { QUANTITIES } from './metrics/metric-names.ts';

/** Kubernetes names have at most 253 characters; a longer text names nothing. */
const MAX_NAME_LENGTH = 253;
/** Every character of a uid or a name of a Kubernetes object. */
const NAME = /^[A-Za-z0-9._:-]*$/;
/** What a claim says that cannot be a name: it names nothing, and is not taken for unsaid. */
const NO_NAME = '?';
/** The SDK's stand-in when nobody gave the service a name. */
const UNKNOWN_SERVICE = /^unknown_service(:|$)/;

const NAMESPACE_KEY = 'k8s.namespace.name';
/** Only the poller may set attributes with this prefix. */
const OWN_PREFIX = 'homeostat.';
/** The shards' Collector keeps here the namespace that its sender has named. */
const CLAIMED_KEY = 'claimed.namespace';

/** What a request may report on. `polled`: the poller has checked each series; `undefined`: it is unattributed. */
export type Authority = SpeaksFor | 'polled' | undefined;

/** Which name of a metric a source reports for a quantity. */
export interface ReportedName {
  readonly rank: number;
  readonly seenMs: UnixMs;
}

/** Who a resource claims to be, and the keys under which its state is kept. */
export interface Source {
  /** Different for each set of resource attributes that is remembered. */
  readonly id: number;
  readonly claim: IdentityClaim;
  /** The pod is named, by uid or by namespace and name. */
  readonly isIdentified: boolean;
  /** The same for traces and metrics of one process. */
  readonly key: string;
  /** Digest of all resource attributes. */
  readonly digest: string;
  /** The pod under each name it has. */
  readonly podKeys: readonly string[];
  /** `service.instance.id`; empty: not said. */
  readonly instance: string;
  /** Names of workloads and of other things that the resource is, by attribute. */
  readonly names: ReadonlyMap<string, string>;
  /** The best name met for each quantity. */
  readonly reported: Map<string, ReportedName>;
  /** Its `k8s.*` attributes were dropped: the sender may not speak for the namespace they name. */
  readonly isCutOff: boolean;
  /** A trusted Collector could not match it with a pod, which any pod can bring about. Its labels name no pod. */
  readonly isUnmatched: boolean;
  /** Its sender named another namespace, which the shards' Collector has replaced. */
  readonly isRenamed: boolean;
  /** Canonical series of its log records and exceptions, by quantity and text. */
  logSeries: Map<string, MetricSeries> | null;
}

/** True when nothing says what the telemetry of a source is about. */
export const isNameless = ({ isIdentified, claim, names }: Source): boolean =>
  !isIdentified &&
  claim.serviceName === undefined &&
  claim.nodeName === undefined &&
  names.size === 0;

const CLAIM_KEYS: Readonly<
  Record<string, Exclude<keyof IdentityClaim, 'speaksFor' | 'isUnattributed' | 'cluster'>>
> = {
  'k8s.pod.uid': 'podUid',
  'k8s.pod.name': 'podName',
  [NAMESPACE_KEY]: 'namespace',
  'k8s.container.name': 'container',
  'service.name': 'serviceName',
  'service.namespace': 'serviceNamespace',
  'k8s.node.name': 'nodeName',
  [POLLED_ATTRIBUTE]: 'polled',
  [REPORTER_ATTRIBUTE]: 'reporter',
};
const CLUSTER_KEYS: ReadonlyMap<string, string> = new Map([
  ...[...CLUSTER_LABELS, ADDRESS].map((label) => [LABEL_ATTRIBUTE + label, label] as const),
  ...CLUSTER_ATTRIBUTES.map((key) => [key, key] as const),
]);
/** Texts that users choose, in any script. */
const FREE_FIELDS: ReadonlySet<keyof IdentityClaim> = new Set([
  'serviceName',
  'serviceNamespace',
  'polled',
  'reporter',
]);

/** Attributes that name the workload a resource is, by its kind. */
export const WORKLOAD_NAMES: Readonly<Record<string, string>> = {
  Deployment: 'k8s.deployment.name',
  StatefulSet: 'k8s.statefulset.name',
  DaemonSet: 'k8s.daemonset.name',
  ReplicaSet: 'k8s.replicaset.name',
  ReplicationController: 'k8s.replicationcontroller.name',
  Job: 'k8s.job.name',
  CronJob: 'k8s.cronjob.name',
  HorizontalPodAutoscaler: 'k8s.hpa.name',
  Service: 'k8s.service.name',
};

/** Resource attributes that are read beside the claim. */
const NAMES: ReadonlySet<string> = new Set([
  ...Object.values(WORKLOAD_NAMES),
  ...QUANTITIES.flatMap(({ fromResource = [] }) => fromResource),
]);

/** Longer keys are kept as their digest. Names of Kubernetes objects are nearly always shorter. */
const MAX_KEY_LENGTH = 160;

/**
 * Gives a key of at most {@link MAX_KEY_LENGTH} characters that stands for a text of any length, so
 * that tables that are bounded in entries are bounded in bytes, and a long text is paid for once. The
 * digest is cryptographic, and marked by a character that shorter keys cannot begin with.
 */
export const compactKey = (text: string): string =>
  text.length <= MAX_KEY_LENGTH && !text.startsWith('#')
    ? text
    : `#${hash('sha256', text, 'base64')}`;

/** True for a text that can be the name of a Kubernetes object. */
export const isKubernetesName = (text: string): boolean =>
  text !== '' && text.length <= MAX_NAME_LENGTH && NAME.test(text);

/** Key of a pod by its name. */
export const podKeyOf = (claim: IdentityClaim): string =>
  compactKey(`${ownerOf(claim)} ${claim.namespace}/${claim.podName}`);

/**
 * Whose state a claim may touch. All known senders that may report on a namespace share its state, so that a pod is
 * one pod by whichever way its telemetry comes. Unattributed senders share none of it.
 */
const ownerOf = ({ isUnattributed, namespace, speaksFor }: IdentityClaim): string =>
  isUnattributed ? '!' : (namespace ?? speaksFor?.join() ?? '*');

/** Different for each authority. */
export const authorityKey = (authority: Authority): string =>
  typeof authority === 'object' ? `[${authority.join()}` : (authority ?? '');

/**
 * The authority of one resource of a trusted sender: that of a pod in the namespace that it names. It stays `*` for a
 * trusted namespace, and for a resource without a namespace.
 */
export const narrowed = (
  columns: Columns,
  resource: number,
  trustedNamespaces: readonly string[],
): SpeaksFor => {
  const table = columns.resourceAttributes;
  const first = columns.resources.firstAttribute[resource]!;
  // Backwards, since a later duplicate wins.
  for (let row = first + columns.resources.attributeCount[resource]! - 1; row >= first; row -= 1) {
    if (table.keyLength[row] !== NAMESPACE_KEY.length) continue;
    if (columns.text(table.keyOffset[row]!, NAMESPACE_KEY.length) !== NAMESPACE_KEY) continue;
    const namespace = stringAt(columns, row);
    if (namespace === undefined) continue;
    if (trustedNamespaces.includes(namespace)) return '*';
    return [NAME.test(namespace) ? namespace : NO_NAME];
  }
  return '*';
};

/** The part of a claim that says who vouches for it, for a claim that is derived from it. */
export const vouchedBy = ({ speaksFor, isUnattributed }: IdentityClaim): IdentityClaim => ({
  ...(speaksFor && { speaksFor }),
  ...(isUnattributed && { isUnattributed }),
});

type Claim = { -readonly [Key in keyof IdentityClaim]: IdentityClaim[Key] };

interface ReadAttributes {
  readonly claim: Claim;
  readonly names: Map<string, string>;
  instance: string;
  claimed?: string;
}

/**
 * Drops what a sender may not claim; what is left says nothing of Kubernetes.
 * @returns true when something was dropped
 */
const cutOff = ({ claim, names }: ReadAttributes, speaksFor: readonly string[]): boolean => {
  // A node is in no namespace: to speak for one takes the right to speak for all. Beside a pod its
  // name only says where that pod runs, and nothing is lost without it.
  const isNode =
    claim.nodeName !== undefined && claim.podUid === undefined && claim.podName === undefined;
  delete claim.nodeName;
  if (claim.namespace === undefined || speaksFor.includes(claim.namespace)) return isNode;
  delete claim.podUid;
  delete claim.podName;
  delete claim.namespace;
  delete claim.container;
  for (const key of names.keys()) if (key.startsWith('k8s.')) names.delete(key);
  return true;
};

/** Limits a claim to its sender's authority. @returns true when something was dropped */
const restrict = (read: ReadAttributes, authority: Authority): boolean => {
  const { claim } = read;
  if (typeof authority === 'object') {
    claim.speaksFor = authority;
    return cutOff(read, authority);
  }
  // A Collector passes on without a name what it could not match with a pod.
  const isUnmatched = (claim.namespace ?? claim.podUid ?? claim.nodeName) === undefined;
  if (authority === undefined || (authority === '*' && isUnmatched)) claim.isUnattributed = true;
  return false;
};

const stringAt = (columns: Columns, row: number): string | undefined => {
  const table = columns.resourceAttributes;
  return table.kind[row] === VALUE.string
    ? shortText(columns, table.offset[row]!, table.length[row]!)
    : undefined;
};

const readAttributes = (
  columns: Columns,
  { first, count }: { first: number; count: number },
  isPolled: boolean,
): ReadAttributes => {
  const table = columns.resourceAttributes;
  const found: ReadAttributes = { claim: {}, names: new Map(), instance: '' };
  for (let row = first; row < first + count; row += 1) {
    const key = shortText(columns, table.keyOffset[row]!, table.keyLength[row]!);
    const value = stringAt(columns, row);
    if (key === undefined || value === undefined) continue;
    if (!isPolled && key.startsWith(OWN_PREFIX)) continue;
    if (key === 'service.instance.id') found.instance = value;
    if (key === CLAIMED_KEY) found.claimed = value;
    if (NAMES.has(key)) found.names.set(key, value);
    const label = CLUSTER_KEYS.get(key);
    if (label !== undefined) found.claim.cluster = { ...found.claim.cluster, [label]: value };
    const field = Object.hasOwn(CLAIM_KEYS, key) ? CLAIM_KEYS[key] : undefined;
    if (field === undefined) continue;
    found.claim[field] = FREE_FIELDS.has(field) || NAME.test(value) ? value : NO_NAME;
  }
  return found;
};

const NO_NAMES: Source['names'] = new Map();

let lastId = 0;

/**
 * Reads the identity of a resource row. A later duplicate of a key wins.
 * @param authority of this resource: see {@link narrowed}
 */
export const readSource = (columns: Columns, resource: number, authority?: Authority): Source => {
  const table = columns.resourceAttributes;
  const first = columns.resources.firstAttribute[resource]!;
  const count = columns.resources.attributeCount[resource]!;
  const read = readAttributes(columns, { first, count }, authority === 'polled');
  const { claim, names, instance } = read;
  if (claim.serviceName !== undefined && UNKNOWN_SERVICE.test(claim.serviceName)) {
    delete claim.serviceName;
  }
  const isCutOff = restrict(read, authority);
  const owner = ownerOf(claim);
  const podKeys: string[] = [];
  if (claim.podUid !== undefined) podKeys.push(compactKey(`${owner} ${claim.podUid}`));
  if (claim.podName !== undefined && claim.namespace !== undefined) podKeys.push(podKeyOf(claim));
  // The node and the namespace of a service come with some signals only: the process is the same.
  const { nodeName: _, serviceNamespace: __, speaksFor: ___, ...process } = claim;
  // So may the cluster, which a uid makes needless.
  if (claim.podUid !== undefined) delete process.cluster;
  lastId += 1;
  return {
    id: lastId,
    claim,
    isIdentified: podKeys.length > 0,
    key: compactKey(JSON.stringify([owner, process, instance])),
    // Made at once: the source outlives the columns' content.
    digest: attributesDigest(columns, table, { first, count, prefix: owner }),
    // A copy has no room to spare.
    podKeys: podKeys.slice(),
    isCutOff,
    isUnmatched: authority === '*' && claim.isUnattributed === true,
    isRenamed: read.claimed !== undefined && read.claimed !== claim.namespace,
    instance,
    names: names.size === 0 ? NO_NAMES : names,
    reported: new Map(),
    logSeries: null,
  };
};

/** The namespace that a source names, or else those of its sender. */
export const tenantOfSource = ({ claim }: Source): string =>
  claim.namespace ?? saidByOf(claim) ?? '';

/** Remembers the sources of resources by their attributes, exactly, so that each is read once. */
export class SourceCache {
  readonly table: ByteTable<Source>;
  readonly #key = new AttributeKey();

  /** @param maxSources at least 2 */
  constructor(maxSources: number) {
    this.table = new ByteTable(maxSources, tenantOfSource);
  }

  /** Gives the source of a resource row. */
  read(columns: Columns, resource: number, authority: Authority): Source {
    const key = this.#key;
    key.reset();
    key.text(authorityKey(authority));
    key.attributes(columns, columns.resourceAttributes, {
      first: columns.resources.firstAttribute[resource]!,
      count: columns.resources.attributeCount[resource]!,
    });
    key.finish();
    const known = this.table.get(key.key, key.keyLength);
    if (known !== undefined) return known;
    const source = readSource(columns, resource, authority);
    this.table.add(key.key, key.keyLength, source);
    return source;
  }
}

/** A text that may be a name: neither empty nor too long. */
const shortText = (columns: Columns, offset: number, length: number): string | undefined =>
  length === 0 || length > MAX_NAME_LENGTH ? undefined : columns.text(offset, length);

/**
 * Digests attributes independent of their order; of duplicate keys the last one counts. The digest
 * is cryptographic: series of a hostile sender never meet those of another.
 */
const attributesDigest = (
  columns: Columns,
  table: AttributeTable,
  range: { first: number; count: number; prefix: string },
): string => {
  const values = new Map<string, string>();
  for (let row = range.first; row < range.first + range.count; row += 1) {
    const key = compactKey(latin1(columns, table.keyOffset[row]!, table.keyLength[row]!));
    values.set(key, valueForm(columns, table, row));
  }
  const sorted = [...values].sort(([left], [right]) => (left < right ? -1 : 1));
  return hash('sha256', JSON.stringify([range.prefix, sorted]), 'base64');
};

const valueForm = (columns: Columns, table: AttributeTable, row: number): string => {
  const kind = table.kind[row]!;
  if (kind === VALUE.int) return `${kind}:${table.intHi[row]!}:${table.intLo[row]!}`;
  if (kind === VALUE.bool || kind === VALUE.double) return `${kind}:${table.number[row]!}`;
  return `${kind}:${compactKey(latin1(columns, table.offset[row]!, table.length[row]!))}`;
};

/** One character per byte, so that different bytes never give the same text. */
const latin1 = (columns: Columns, offset: number, length: number): string => {
  const bytes = columns.slice(offset, length);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
};
