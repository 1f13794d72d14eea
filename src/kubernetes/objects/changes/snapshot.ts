// SPDX-License-Identifier: Apache-2.0
/** What is remembered of one version of an object, and the changes between two versions. Pure. */

import { FIELD_MANAGER } from '../../../base/domain/cluster/cluster.ts';
import type {
  ChangeKind,
  ObjectName,
  ObservedChange,
  Origin,
} from '../../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { digest } from '../../../base/domain/runtime/hash-name.ts';
import { originKindOf, originOf } from '../origin.ts';
import { at, listAt, textAt, timeAt } from '../raw-json.ts';
import { ADAPTERS, type Adapter, type Scope } from './adapters.ts';
import { bounded, changedFields, type Fields } from './fields.ts';
import { VERSION_LABELS } from './metadata.ts';

/** The last write of a manager. One through `/scale` has no time. */
type Write = readonly [manager: string, atMs: UnixMs | null];
/** What one adapter has read. */
type Part = readonly [fields: Fields, writes: readonly Write[], scope: Scope, spec?: string];
type Parsed = readonly [
  /** The digest of the labels that name its version. */
  labeled: string,
  uid: string,
  createdMs: UnixMs,
  origin: Origin | null,
  ...parts: Part[],
];

/** JSON, which takes a fraction of the memory of its objects. */
export type Snapshot = string;

/** A change, with what its object applied to before and after. */
export interface ScopedChange {
  readonly change: ObservedChange;
  readonly scopes: readonly Scope[];
}

/** The member in which a trimmed object carries its snapshot. No custom resource can know the name, and forge one. */
export const SNAPSHOT = `snapshot-${digest('')}`;

const MAX = { writes: 4, fields: 16, scopeLength: 4_096, specLength: 768 } as const;
/** A change lists no more fields than this. */
export const MAX_CHANGED_FIELDS = MAX.fields;
/** The API server records whole seconds. */
const JUST_NOW_MS = 2_000;
/** An older write that is found at the first sight of an object explains nothing, unless pods have yet to read it. */
const RECALLED_MS = 3_600_000;

/** A route can match or set a header with a token. */
const MAY_HAVE_TOKEN = /"(?:filters|headers|queryParams)":/;

const partOf = (adapter: Adapter, raw: object): Part => {
  const writes = listAt(raw, 'metadata', 'managedFields')
    .filter(adapter.isWriter)
    .map((each): Write => [textAt(each, 'manager'), timeAt(each, 'time')])
    .sort(([, a], [, b]) => (a ?? 0) - (b ?? 0));
  const scope = adapter.scope?.(raw) ?? {};
  const isSmall = JSON.stringify(scope).length <= MAX.scopeLength;
  const part = [
    bounded(adapter.fields(raw)),
    writes.slice(-MAX.writes),
    isSmall ? scope : {},
  ] as const;
  const spec = adapter.keepsSpec && JSON.stringify(at(raw, 'spec'));
  return spec && spec.length <= MAX.specLength && !MAY_HAVE_TOKEN.test(spec)
    ? [...part, spec]
    : part;
};

export const snapshotOf = (resource: string, raw: object): Snapshot => {
  const [, ...adapters] = ADAPTERS.get(resource) ?? [];
  return (
    textAt(raw, SNAPSHOT) ||
    JSON.stringify([
      digest(VERSION_LABELS.map((name) => at(raw, 'metadata', 'labels', name))),
      digest(at(raw, 'metadata', 'uid')),
      timeAt(raw, 'metadata', 'creationTimestamp') ?? 0,
      originOf(raw) ?? null,
      ...adapters.map((each) => partOf(each, raw)),
    ] satisfies Parsed)
  );
};

interface Version {
  readonly uid: string;
  readonly createdMs: UnixMs;
  readonly origin: Origin | null;
  readonly fields: Fields;
  readonly writes: readonly Write[];
  readonly scope: Scope;
  readonly spec: string | undefined;
}

const versionsIn = (snapshot: Snapshot | undefined): readonly Version[] => {
  if (snapshot === undefined) return [];
  const [, uid, createdMs, origin, ...parts] = JSON.parse(snapshot) as Parsed;
  return parts.map(([fields, writes, scope, spec]) => ({
    uid,
    createdMs,
    origin,
    fields,
    writes,
    scope,
    spec,
  }));
};

/** What the pod template of a workload refers to, and what deploys it. */
export const templateIn = (snapshot: Snapshot | undefined): Pick<Version, 'scope' | 'origin'> =>
  versionsIn(snapshot)[0] ?? { scope: {}, origin: null };

/** Returns whether two versions of a workload differ only in their replicas. */
export const isScaledCopy = (a: Snapshot, b: Snapshot): boolean => {
  const [one, other] = [a, b].map((each) => {
    // Only a workload has three adapters.
    const [template, , settings] = versionsIn(each);
    return settings && JSON.stringify([template?.uid, template?.fields, settings.fields]);
  });
  return one !== undefined && one === other;
};

/** Returns whether the labels that name the version of an object have changed. */
export const isRelabeled = (before: Snapshot, now: Snapshot): boolean =>
  !now.startsWith(before.slice(0, before.indexOf(',')));

/** Identifies the fields that one kind of change covers. */
export const fieldsDigest = (resource: string, kind: ChangeKind, snapshot: Snapshot): string => {
  const [, ...adapters] = ADAPTERS.get(resource) ?? [];
  return digest(versionsIn(snapshot)[adapters.findIndex((each) => each.kind === kind)]?.fields);
};

/** When a version was written, as far as the object records it. */
export const lastWriteMs = (snapshot: Snapshot): UnixMs =>
  Math.max(
    ...versionsIn(snapshot).flatMap(({ createdMs, writes }) => [
      createdMs,
      ...writes.map(([, atMs]) => atMs ?? 0),
    ]),
  );

/** When a version was seen and, if it was polled, when the previous one last was. */
type Seen = Pick<ObservedChange, 'atMs' | 'earliestMs'>;
type Found = Omit<ObservedChange, 'kind' | 'object'>;

/** Without a previous version, `managedFields` still says who wrote when. */
const atFirstSight = (
  { kind, needsPrevious }: Adapter,
  now: Version,
  seen: Seen,
): readonly Found[] => {
  if (needsPrevious) return [];
  const { createdMs, writes } = now;
  const [creator = ''] = writes.find(([, atMs]) => atMs === createdMs) ?? [];
  const created: Found = { operation: 'Created', fields: [], manager: creator, atMs: createdMs };
  const updates = writes.flatMap(([manager, atMs]): Found[] =>
    atMs !== null && atMs > createdMs ? [{ operation: 'Updated', fields: [], manager, atMs }] : [],
  );
  return [created, ...updates].filter(
    (each) =>
      seen.atMs - each.atMs < RECALLED_MS || (kind === 'ConfigMap' && each === updates.at(-1)),
  );
};

const between = (
  { kind, onlyUpdates }: Adapter,
  before: Version,
  now: Version,
  seen: Seen,
): readonly Found[] => {
  const fields = changedFields(before.fields, now.fields).slice(0, MAX.fields);
  const isRecreated = before.uid !== now.uid && !onlyUpdates;
  if (fields.length === 0 && !isRecreated) return [];
  const isJustNow = (atMs: UnixMs | null): boolean =>
    atMs === null || seen.atMs - atMs < JUST_NOW_MS;
  // Removing a field leaves no trace in `managedFields`, and must not be put down to an earlier writer.
  const [manager = '', atMs = null] =
    now.writes.findLast((write) => !before.writes.some((each) => each.join() === write.join())) ??
    now.writes.findLast(([, ms]) => isJustNow(ms) && fields.some(({ how }) => how !== 'removed')) ??
    [];
  // A poll can miss a revert, and find only the older entry that its fields were handed back to.
  const isHandedBack =
    atMs !== null && before.writes.some(([, ms]) => (ms ?? 0) > atMs + JUST_NOW_MS);
  if (kind === 'ConfigMap' && !isRecreated && isHandedBack)
    return [{ operation: 'Updated', fields, manager: FIELD_MANAGER, ...seen }];
  const when = atMs === null ? seen : { atMs: isJustNow(atMs) ? seen.atMs : atMs };
  return [{ operation: isRecreated ? 'Recreated' : 'Updated', fields, manager, ...when }];
};

const deletion = ({ onlyUpdates }: Adapter, seen: Seen): readonly Found[] =>
  onlyUpdates ? [] : [{ operation: 'Deleted', fields: [], manager: '', ...seen }];

/** @param snapshots `undefined`: the object was not seen before, or is gone */
export const changesBetween = (
  resource: string,
  object: ObjectName,
  snapshots: readonly [before: Snapshot | undefined, now: Snapshot | undefined],
  seen: Seen,
): readonly ScopedChange[] => {
  const [, ...adapters] = ADAPTERS.get(resource) ?? [];
  const versions = snapshots.map(versionsIn);
  // A change to a workload reaches only that workload.
  const scopes = versions.flatMap(([first]) =>
    first && adapters[0]?.kind === 'Template' ? {} : (first?.scope ?? []),
  );
  return adapters.flatMap((adapter, index) => {
    const [before, now] = versions.map((each) => each[index]);
    const origin = (now ?? before)?.origin;
    const found =
      now && (before ? between(adapter, before, now, seen) : atFirstSight(adapter, now, seen));
    return (found ?? deletion(adapter, seen)).map((each) => ({
      change: {
        kind: adapter.kind,
        object,
        ...each,
        ...(origin &&
          (each.manager === '' || originKindOf(each.manager) === origin.kind) && { origin }),
        ...(before?.spec && { previousSpec: before.spec }),
        ...(scopes.some((scope) => scope.isControlPlane) && { isControlPlane: true }),
      },
      scopes,
    }));
  });
};
