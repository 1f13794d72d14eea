// SPDX-License-Identifier: Apache-2.0
/** Who owns the replicas of a workload, and what we have left on that object. */
import type { WorkloadRef } from '../domain/entity.ts';
import { FLOOR, protectingMark } from '../domain/marks.ts';
import type { Floor, ReplicaOwner } from '../domain/scaling.ts';
import { controllerOf } from './pod-facts.ts';
import { at, countAt, listAt, textAt, textsAt, timeAt } from './raw-json.ts';

/** The autoscalers that take a floor: the fields of their bounds, each with its default. */
export const SCALERS = [
  {
    kind: 'HPA',
    place: { group: 'autoscaling', version: 'v2', resource: 'horizontalpodautoscalers' },
    min: { field: 'minReplicas', usual: 1 },
    max: { field: 'maxReplicas', usual: 1 },
  },
  {
    kind: 'ScaledObject',
    place: { group: 'keda.sh', version: 'v1alpha1', resource: 'scaledobjects' },
    min: { field: 'minReplicaCount', usual: 0 },
    max: { field: 'maxReplicaCount', usual: 100 },
  },
] as const;

/** An autoscaler as it was read. */
export interface Scaler {
  readonly type: (typeof SCALERS)[number];
  readonly raw: unknown;
}

const GIT_MANAGERS: ReadonlyMap<string, string> = new Map([
  ['argocd-controller', 'Argo CD'],
  ['argocd-application-controller', 'Argo CD'],
  ['kustomize-controller', 'Flux'],
  ['helm-controller', 'Flux'],
]);

const noteOf = (raw: unknown, name: string): unknown => {
  try {
    return JSON.parse(textAt(raw, 'metadata', 'annotations', name));
  } catch {
    return undefined;
  }
};

/** The entries of `managedFields` that own a field of `spec`. */
export const managersOf = (raw: unknown, field: string): readonly unknown[] =>
  listAt(raw, 'metadata', 'managedFields').filter(
    (each) => at(each, 'fieldsV1', 'f:spec', `f:${field}`) !== undefined,
  );

/** Names the tool that sets a field of `spec` from Git; `null`: none does. */
export const gitToolOf = (raw: unknown, field: string): string | null => {
  const applied = noteOf(raw, 'kubectl.kubernetes.io/last-applied-configuration');
  const isApplied = at(applied, 'spec', field) !== undefined;
  const isTracked = textAt(raw, 'metadata', 'annotations', 'argocd.argoproj.io/tracking-id') !== '';
  if (isTracked && isApplied) return 'Argo CD';
  // Who applies on the client's side is also named for defaults that Git says nothing about.
  const isDefault = applied !== undefined && !isApplied;
  const [tool = null] = managersOf(raw, field)
    .filter((each) => !isDefault || textAt(each, 'operation') === 'Apply')
    .flatMap((each) => GIT_MANAGERS.get(textAt(each, 'manager')) ?? []);
  return tool;
};

/** One whose time cannot be read has expired. */
const floorOf = (raw: unknown): Floor | null => {
  const note = noteOf(raw, FLOOR);
  const [before, value] = [countAt(note, -1, 'before'), countAt(note, -1, 'value')];
  if (value < 0) return null;
  const until = new Date(timeAt(note, 'until') ?? 0).toISOString();
  return { hold: textAt(note, 'hold'), before: before < 0 ? null : before, value, until };
};

const commonOf = (raw: unknown, field: string) => ({
  field,
  uid: textAt(raw, 'metadata', 'uid'),
  resourceVersion: textAt(raw, 'metadata', 'resourceVersion'),
  isSet: at(raw, 'spec', field) !== undefined,
  manager: textAt(managersOf(raw, field).at(-1), 'manager'),
  git: gitToolOf(raw, field),
  protectedBy: protectingMark({
    labels: textsAt(raw, 'metadata', 'labels'),
    annotations: textsAt(raw, 'metadata', 'annotations'),
  }),
});

/** Splits an `apiVersion`. */
export const groupVersionOf = (
  apiVersion: string,
): { readonly group: string; readonly version: string } => {
  const [version = '', group = ''] = apiVersion.split('/').toReversed();
  return { group, version };
};

/** True for the HPA of a ScaledObject: KEDA sets back whatever is written there, and copies our marks to it. */
export const isKedasOwn = (raw: unknown): boolean => controllerOf(raw)?.kind === 'ScaledObject';

/** Tells whether an autoscaler of the same namespace scales a workload. */
export const scales = ({ raw }: Scaler, { apiVersion, kind, name }: WorkloadRef): boolean => {
  const target = at(raw, 'spec', 'scaleTargetRef');
  const { group } = groupVersionOf(textAt(target, 'apiVersion') || 'apps/v1');
  return (
    textAt(target, 'name') === name &&
    (textAt(target, 'kind') || 'Deployment') === kind &&
    group === groupVersionOf(apiVersion).group
  );
};

/** Reads an autoscaler as the owner. */
export const scalerAsOwner = ({ type, raw }: Scaler): ReplicaOwner => {
  const { kind, place, min, max } = type;
  const [namespace, name] = [textAt(raw, 'metadata', 'namespace'), textAt(raw, 'metadata', 'name')];
  const value = countAt(raw, min.usual, 'spec', min.field);
  const floor = floorOf(raw);
  return {
    ...commonOf(raw, min.field),
    text: `${kind} ${name}`,
    place: { ...place, namespace, name },
    value,
    floor,
    bounds: {
      min: floor?.value === value ? (floor.before ?? min.usual) : value,
      max: countAt(raw, max.usual, 'spec', max.field),
    },
  };
};

/** Reads a workload as the owner of its own replicas. @param value as its scale subresource says */
export const workloadAsOwner = (
  raw: unknown,
  place: ReplicaOwner['place'],
  value: number,
): ReplicaOwner => ({
  ...commonOf(raw, 'replicas'),
  text: `${textAt(raw, 'kind')} ${place.name}`,
  place: { ...place, subresource: 'scale' },
  value,
  floor: null,
  bounds: null,
});
