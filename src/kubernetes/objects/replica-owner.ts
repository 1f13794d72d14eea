// SPDX-License-Identifier: Apache-2.0
/** Who owns the replicas of a workload, and what we have left on that object. */

import type {
  FieldManager,
  Floor,
  GitClaim,
  ReplicaOwner,
  ScalerPauses,
} from '../../base/domain/actions/scaling.ts';
import { FIELD_MANAGER } from '../../base/domain/cluster/cluster.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { FLOOR, protectingMark } from '../../base/domain/cluster/marks.ts';
import { parseJson } from '../../base/domain/runtime/json.ts';
import { downtimeOf, isSleepEntry, savedByDownscaler } from './downtime.ts';
import { previousManagers } from './field-managers.ts';
import { controllerOf } from './pod-facts.ts';
import { at, countAt, listAt, marksOf, textAt, textsAt, timeAt } from './raw-json.ts';

const KEDA = 'autoscaling.keda.sh';
/** What Go's `ParseBool` reads as false. KEDA takes every other value for true, even one that it cannot parse. */
const FALSE: ReadonlySet<string> = new Set(['0', 'f', 'F', 'false', 'False', 'FALSE']);

/** Of a workload that has no autoscaler. */
const NO_PAUSES: ScalerPauses = { all: null, up: null, down: null };

const disabled = (behavior: unknown, direction: 'scaleUp' | 'scaleDown'): string | null =>
  textAt(behavior, direction, 'selectPolicy') === 'Disabled'
    ? `\`behavior.${direction}.selectPolicy: Disabled\``
    : null;

/** Reads the pauses of an HPA. */
const hpaPauses = (raw: unknown): ScalerPauses => {
  const behavior = at(raw, 'spec', 'behavior');
  return { all: null, up: disabled(behavior, 'scaleUp'), down: disabled(behavior, 'scaleDown') };
};

/** Reads the pauses of a ScaledObject. */
const kedaPauses = (raw: unknown): ScalerPauses => {
  const annotations = textsAt(raw, 'metadata', 'annotations');
  const annotated = (name: string): string | null => {
    const value = annotations[`${KEDA}/${name}`];
    // `paused-replicas` is a number of replicas: 0 pauses too.
    const isSet = value !== undefined && (name === 'paused-replicas' || !FALSE.has(value));
    return isSet ? `the annotation \`${KEDA}/${name}\`` : null;
  };
  const own = hpaPauses({ spec: at(raw, 'spec', 'advanced', 'horizontalPodAutoscalerConfig') });
  return {
    all: annotated('paused-replicas') ?? annotated('paused'),
    up: annotated('paused-scale-out') ?? own.up,
    down: annotated('paused-scale-in') ?? own.down,
  };
};

/** The autoscalers that take a floor: the fields of their bounds, each with its default. */
export const SCALERS = [
  {
    kind: 'HPA',
    apiKind: 'HorizontalPodAutoscaler',
    place: { group: 'autoscaling', version: 'v2', resource: 'horizontalpodautoscalers' },
    min: { field: 'minReplicas', usual: 1 },
    max: { field: 'maxReplicas', usual: 1 },
    pausesOf: hpaPauses,
  },
  {
    kind: 'ScaledObject',
    apiKind: 'ScaledObject',
    place: { group: 'keda.sh', version: 'v1alpha1', resource: 'scaledobjects' },
    min: { field: 'minReplicaCount', usual: 0 },
    max: { field: 'maxReplicaCount', usual: 100 },
    pausesOf: kedaPauses,
  },
] as const;

/** An autoscaler as it was read. */
export interface Scaler {
  readonly type: (typeof SCALERS)[number];
  readonly raw: unknown;
}

export const GIT_MANAGERS: ReadonlyMap<string, GitClaim['tool']> = new Map([
  ['argocd-controller', 'Argo CD'],
  ['argocd-application-controller', 'Argo CD'],
  ['kustomize-controller', 'Flux'],
  ['helm-controller', 'Flux'],
  ['configsync.gke.io', 'Config Sync'],
]);

/** Only of these tools are the applications read, which a suspension and a pull request need. */
export const hasApplications = (tool: string | null | undefined): boolean =>
  tool === 'Argo CD' || tool === 'Flux';

/** Helm 3 and plain `kubectl apply`. */
const CLIENT_SIDE_DEPLOYERS: ReadonlySet<string> = new Set(['helm', 'kubectl-client-side-apply']);
export const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

const noteOf = (raw: unknown, name: string): unknown =>
  parseJson(textAt(raw, 'metadata', 'annotations', name));

/** The entries of `managedFields` that own a field of `spec`. */
export const managersOf = (raw: unknown, field: string): readonly unknown[] =>
  listAt(raw, 'metadata', 'managedFields').filter(
    (each) => at(each, 'fieldsV1', 'f:spec', `f:${field}`) !== undefined,
  );

const isApplier = (entry: unknown): boolean => textAt(entry, 'operation') === 'Apply';
const isOurs = (entry: unknown): boolean => textAt(entry, 'manager') === FIELD_MANAGER;
const toolOf = (entry: unknown) => GIT_MANAGERS.get(textAt(entry, 'manager'));

/** Argo CD applies on the client's side as kubectl does, and leaves the manifest in the same annotation. */
const isAppliedByArgoCd = (raw: unknown): boolean =>
  textAt(raw, 'metadata', 'annotations', 'argocd.argoproj.io/tracking-id') !== '' ||
  listAt(raw, 'metadata', 'managedFields').some(
    (each) =>
      toolOf(each) === 'Argo CD' &&
      at(each, 'fieldsV1', 'f:metadata', 'f:annotations', `f:${LAST_APPLIED}`) !== undefined,
  );

/** The API server fills in 1 for `replicas` and `minReplicas` of its own kinds. */
const hasServerDefault = (raw: unknown, field: string, entry: unknown): boolean =>
  at(raw, 'spec', field) === 1 && /^(apps|autoscaling)\//.test(textAt(entry, 'apiVersion'));

/**
 * Reads what a GitOps tool has sent for a field of `spec`, from the best evidence that the object has:
 *
 * 1. A server-side apply manages exactly the fields of its manifest.
 * 2. The annotation of a client-side apply is the manifest.
 * 3. A create or a patch, as Helm sends them, also manages the defaults that the API server filled in.
 */
const claimOf = (raw: unknown, field: string): Omit<GitClaim, 'object'> | null => {
  const entries = managersOf(raw, field).filter((each) => toolOf(each) !== undefined);
  const applier = toolOf(entries.find(isApplier));
  if (applier !== undefined) return { tool: applier, isCertain: true };
  const manifest = isAppliedByArgoCd(raw) ? noteOf(raw, LAST_APPLIED) : undefined;
  if (at(manifest, 'spec', field) !== undefined) return { tool: 'Argo CD', isCertain: true };
  const updater = entries.find((each) => manifest === undefined || toolOf(each) !== 'Argo CD');
  const tool = toolOf(updater);
  return tool === undefined ? null : { tool, isCertain: !hasServerDefault(raw, field, updater) };
};

/** Names the tool that is known to set a field of `spec` from Git; `null`: none is. */
export const gitToolOf = (raw: unknown, field: string): string | null => {
  const claim = claimOf(raw, field);
  return claim?.isCertain === true ? claim.tool : null;
};

/** The GitOps tools force their applies: they meet no conflict, and need no field handed back. */
const isOtherApplier = (entry: unknown): boolean =>
  isApplier(entry) && toolOf(entry) === undefined && !isSleepEntry(entry);

const appliersOf = (raw: unknown, field: string): readonly string[] =>
  managersOf(raw, field)
    .filter(isOtherApplier)
    .map((each) => textAt(each, 'manager'));

/** Users can edit the annotation, so whatever it says becomes an entry that the API server accepts. */
const fieldManagerOf = (entry: unknown): FieldManager | null => {
  const [manager, apiVersion] = [textAt(entry, 'manager'), textAt(entry, 'apiVersion')];
  if (manager === '' || manager === FIELD_MANAGER || apiVersion === '') return null;
  if (isApplier(entry) && !isOtherApplier(entry)) return null;
  return { manager, operation: isApplier(entry) ? 'Apply' : 'Update', apiVersion };
};

const recordedManagerOf = (raw: unknown): FieldManager | null =>
  fieldManagerOf(at(noteOf(raw, FLOOR), 'previous'));

/**
 * Returns whether a deploy has set the very value of our floor, which no comparison of values shows. The deployer
 * to which we handed the floor back is not seen here: its apply removes the annotation. Nor is Argo CD, which may have
 * copied the value from the live object. Nor is a backup that was applied: it has our annotation, unlike a manifest.
 */
const isDeployedValue = (raw: unknown, field: string, value: number): boolean => {
  const claim = claimOf(raw, field);
  if (claim !== null) return claim.tool !== 'Argo CD' && at(raw, 'spec', field) === value;
  const isShared = managersOf(raw, field).some(isOurs);
  const recorded = recordedManagerOf(raw)?.manager;
  const manifest = noteOf(raw, LAST_APPLIED);
  return (
    (at(manifest, 'spec', field) === value &&
      at(manifest, 'metadata', 'annotations', FLOOR) === undefined) ||
    managersOf(raw, field)
      .filter(isOtherApplier)
      .filter(
        (each) => at(each, 'fieldsV1', 'f:metadata', 'f:annotations', `f:${FLOOR}`) === undefined,
      )
      .some((each) => isShared || textAt(each, 'manager') !== recorded)
  );
};

/** One whose time cannot be read has expired. */
const floorOf = (raw: unknown, field: string): Floor | null => {
  const note = noteOf(raw, FLOOR);
  const [noted, value] = [countAt(note, -1, 'before'), countAt(note, -1, 'value')];
  if (value < 0) return null;
  const before = isDeployedValue(raw, field, value) ? value : noted;
  const until = new Date(timeAt(note, 'until') ?? 0).toISOString();
  return { hold: textAt(note, 'hold'), before: before < 0 ? null : before, value, until };
};

const deployedOf = (raw: unknown, field: string): ReplicaOwner['deployed'] => {
  const managers = managersOf(raw, field);
  if (managers.some(isOtherApplier)) return 'ServerSide';
  return managers.some((each) => CLIENT_SIDE_DEPLOYERS.has(textAt(each, 'manager')))
    ? 'ClientSide'
    : null;
};

/** What is known about the object beyond its own fields. */
interface OwnerContext {
  /** The items of a list do not have them. */
  readonly type: Readonly<Record<'apiVersion' | 'kind', string>>;
  /** To how many server-side appliers the field can be handed back. */
  readonly mostAppliers: number;
  /** True: the field has the value of our floor. */
  readonly isOurValue: boolean;
}

const managementOf = (
  raw: unknown,
  field: string,
  { type, mostAppliers, isOurValue }: OwnerContext,
): Pick<ReplicaOwner, 'managedBy' | 'git'> => {
  const [controller, appliers] = [controllerOf(raw), appliersOf(raw, field)];
  if (controller !== null) return { managedBy: `${controller.kind} ${controller.name}`, git: null };
  if (appliers.length > mostAppliers)
    return { managedBy: `the server-side apply of ${appliers.join(' and ')}`, git: null };
  const claim = claimOf(raw, field);
  if (claim === null) return { managedBy: null, git: null };
  const isCertain = claim.isCertain && !(isOurValue && claim.tool === 'Argo CD');
  const object = { ...type, metadata: at(raw, 'metadata') };
  return { managedBy: isCertain ? claim.tool : null, git: { ...claim, isCertain, object } };
};

/** A downtime has ended for a field that was deployed since, or that we have written. */
const downtimeIn = (raw: unknown, field: string, value: number): string | null => {
  const managers = managersOf(raw, field);
  const isOver =
    deployedOf(raw, field) !== null ||
    managers.some((each) => isOurs(each) || toolOf(each) !== undefined);
  return isOver ? null : downtimeOf(raw, value, managers);
};

const commonOf = (raw: unknown, field: string, value: number) => ({
  field,
  downtime: downtimeIn(raw, field, value),
  uid: textAt(raw, 'metadata', 'uid'),
  resourceVersion: textAt(raw, 'metadata', 'resourceVersion'),
  isSet: at(raw, 'spec', field) !== undefined,
  manager: textAt(managersOf(raw, field).at(-1), 'manager'),
  deployed: deployedOf(raw, field),
  protectedBy: protectingMark(marksOf(raw)),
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

/** Reads an autoscaler as the owner. */
export const scalerAsOwner = ({ type, raw }: Scaler): ReplicaOwner => {
  const { kind, apiKind, place, min, max, pausesOf } = type;
  const [namespace, name] = [textAt(raw, 'metadata', 'namespace'), textAt(raw, 'metadata', 'name')];
  const value = countAt(raw, min.usual, 'spec', min.field);
  const floor = floorOf(raw, min.field);
  const [present] = previousManagers(raw, ['spec', min.field]);
  const isTracked = listAt(raw, 'metadata', 'managedFields').length > 0;
  return {
    ...commonOf(raw, min.field, value),
    ...(floor !== null &&
      floor.value !== value &&
      floor.value === savedByDownscaler(raw) && { saved: floor.value }),
    ...(isTracked && { previous: fieldManagerOf(present) ?? recordedManagerOf(raw) }),
    text: `${kind} ${name}`,
    place: { ...place, namespace, name },
    value,
    floor,
    bounds: {
      min: floor?.value === value ? (floor.before ?? min.usual) : value,
      max: countAt(raw, max.usual, 'spec', max.field),
    },
    ...managementOf(raw, min.field, {
      type: { apiVersion: `${place.group}/${place.version}`, kind: apiKind },
      // Of two appliers that share the field, each would conflict with the other over our value.
      mostAppliers: 1,
      isOurValue: floor?.value === value,
    }),
    mayConflict: false,
    pauses: pausesOf(raw),
    idlesAtZero: at(raw, 'spec', 'idleReplicaCount') === 0,
  };
};

/** Identifies a workload among those of its namespace, whatever the version of its API. */
export const targetKey = ({ apiVersion, kind, name }: Omit<WorkloadRef, 'uid' | 'namespace'>) =>
  `${groupVersionOf(apiVersion).group}/${kind}/${name}`;

const targetOf = ({ raw }: Scaler): string => {
  const target = at(raw, 'spec', 'scaleTargetRef');
  return targetKey({
    apiVersion: textAt(target, 'apiVersion') || 'apps/v1',
    kind: textAt(target, 'kind') || 'Deployment',
    name: textAt(target, 'name'),
  });
};

/** Groups the autoscalers of one namespace by {@link targetKey}; one that has a floor comes first. */
export const ownersByTarget = (
  scalers: readonly Scaler[],
): ReadonlyMap<string, readonly ReplicaOwner[]> => {
  // At a promotion Flagger copies the minimum of the autoscaler NAME to NAME-primary, where a floor would stay.
  const primaries = new Map(
    scalers.flatMap(({ type, raw }) => {
      const controller = controllerOf(raw);
      return controller?.kind === 'Canary'
        ? [[`${type.kind} ${textAt(raw, 'metadata', 'name')}`, `Canary ${controller.name}`]]
        : [];
    }),
  );
  const ownerOf = (scaler: Scaler): ReplicaOwner => {
    const owner = scalerAsOwner(scaler);
    const canary = primaries.get(`${owner.text}-primary`);
    return canary === undefined ? owner : { ...owner, managedBy: canary, git: null };
  };
  return new Map(
    [...Map.groupBy(scalers, targetOf)].map(([key, same]) => [
      key,
      same.map(ownerOf).toSorted((a, b) => Number(b.floor !== null) - Number(a.floor !== null)),
    ]),
  );
};

/** Reads a workload as the owner of its own replicas. @param value as its scale subresource says */
export const workloadAsOwner = (
  raw: unknown,
  place: ReplicaOwner['place'],
  value: number,
): ReplicaOwner => ({
  ...commonOf(raw, 'replicas', value),
  text: `${textAt(raw, 'kind')} ${place.name}`,
  place: { ...place, subresource: 'scale' },
  value,
  floor: null,
  bounds: null,
  ...managementOf(raw, 'replicas', {
    type: { apiVersion: textAt(raw, 'apiVersion'), kind: textAt(raw, 'kind') },
    // A subresource ignores `managedFields`, so what is written through `/scale` cannot be handed back.
    mostAppliers: 0,
    isOurValue: false,
  }),
  mayConflict:
    managersOf(raw, 'replicas').some(isOurs) &&
    previousManagers(raw, ['spec']).some(isOtherApplier),
  pauses: NO_PAUSES,
  idlesAtZero: false,
});
