// SPDX-License-Identifier: Apache-2.0
/** A deploy: what one Helm release, Kustomization, Application or `kubectl apply` changed together in a namespace. Pure. */

import type { UnixMs } from '../runtime/clock.ts';
import {
  isEdit,
  isOwnChange,
  isRemoval,
  isRestartOnly,
  type ObservedChange,
  type Origin,
} from './change.ts';

/** One `helm upgrade` or `kubectl apply` writes its objects within this time, or with hooks and waves within that. */
export const DEPLOY_MS = { usual: 10_000, slow: 60_000 } as const;

export type Deployer = Pick<ObservedChange, 'manager' | 'origin'>;
export type Write = Deployer & Pick<ObservedChange, 'atMs'>;

/** One deploy, or several in a row. */
export interface DeploySpan extends Deployer {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
}

export interface Deploy extends DeploySpan {
  readonly changes: readonly ObservedChange[];
}

export interface ServingHistory {
  /** Returns whether an object was healthy with a change, before a time, for as long as detectors need to fire. */
  hasServed(change: ObservedChange, untilMs: UnixMs): boolean;
}

/** An unknown manager links nothing, and the HPA and these commands of kubectl change one object at a time. */
export const isDeployTool = (manager: string): boolean =>
  !/^(kubectl-(edit|patch|set|rollout)|kube-controller-manager)?$/.test(manager);

const idOf = ({ kind, namespace, name }: Origin): string => `${kind} ${namespace}/${name}`;

const mayShareOrigin = ({ origin: a }: Deployer, { origin: b }: Deployer): boolean =>
  a === undefined || b === undefined || idOf(a) === idOf(b);

export const isSameDeployer = (a: Deployer, b: Deployer): boolean =>
  a.manager === b.manager && isDeployTool(a.manager) && mayShareOrigin(a, b);

export const isSameDeploy = (a: Write, b: Write, withinMs: number = DEPLOY_MS.slow): boolean =>
  isSameDeployer(a, b) && Math.abs(a.atMs - b.atMs) <= withinMs;

/** A poll finds the deletion of a ConfigMap late. */
export const isDuring = (
  { atMs, earliestMs = atMs }: ObservedChange,
  { fromMs, toMs }: DeploySpan,
): boolean => atMs >= fromMs - DEPLOY_MS.usual && earliestMs <= toMs + DEPLOY_MS.usual;

/** Returns whether a deploy has followed the one that ended an action at this time. */
export const isDeployedAfter = (changes: readonly ObservedChange[], endMs: UnixMs): boolean =>
  changes.some(
    (each) =>
      (each.earliestMs ?? each.atMs) > endMs + DEPLOY_MS.usual &&
      (['Template', 'ConfigMap', 'Service'].includes(each.kind) || isRemoval(each)) &&
      isEdit(each) &&
      !isOwnChange(each) &&
      !isRestartOnly(each),
  );

export const changesSamePart = (a: ObservedChange, b: ObservedChange): boolean =>
  a.kind === b.kind && a.object.kind === b.object.kind && a.object.name === b.object.name;

/** Joins each to the last one of its deployer, unless they write the same object, which a deploy does only once. */
const joined = (parts: readonly Deploy[], pauseMs: (a: Deploy, b: Deploy) => number): Deploy[] => {
  const deploys: Deploy[] = [];
  for (const part of parts) {
    const index = deploys.findLastIndex((each) => isSameDeployer(each, part));
    const last = deploys[index];
    const continues =
      last !== undefined &&
      part.fromMs - last.toMs <= pauseMs(last, part) &&
      !last.changes.some((each) => part.changes.some((one) => changesSamePart(each, one)));
    if (continues)
      deploys[index] = {
        ...last,
        origin: last.origin ?? part.origin,
        toMs: part.toMs,
        changes: [...last.changes, ...part.changes],
      };
    else deploys.push(part);
  }
  return deploys;
};

export const alone = (change: ObservedChange): Deploy => {
  const { manager, origin, atMs } = change;
  return { manager, origin, fromMs: atMs, toMs: atMs, changes: [change] };
};

/** Groups the changes of a namespace, the oldest deploy first. An edit by hand is in none. */
export const deploysIn = (
  changes: readonly ObservedChange[],
  history?: ServingHistory,
): readonly Deploy[] => {
  const sorted = changes.toSorted((a, b) => a.atMs - b.atMs);
  const writes = sorted.filter((each) => isDeployTool(each.manager) && !isOwnChange(each));
  const waves = joined(writes.map(alone), () => DEPLOY_MS.usual);
  const hasEnded = (earlier: Deploy, { fromMs }: Deploy): boolean =>
    earlier.changes.some(isEdit) &&
    earlier.changes.filter(isEdit).every((each) => history?.hasServed(each, fromMs));
  // Only a named release is known to be the same after a pause. A Kustomization has no hooks or waves.
  const deploys = joined(waves, (a, b) =>
    a.origin && b.origin && a.origin.kind !== 'Kustomization' && !hasEnded(a, b)
      ? DEPLOY_MS.slow
      : 0,
  );
  // Kubernetes does not record who deletes an object or a field.
  const unsigned = Map.groupBy(
    sorted.filter(({ manager, kind }) => manager === '' && kind !== 'Flag'),
    (change) => deploys.findLast((each) => isDuring(change, each) && mayShareOrigin(each, change)),
  );
  return deploys.map((each) => ({
    ...each,
    changes: [...each.changes, ...(unsigned.get(each) ?? [])],
  }));
};

/** For example: `Helm release shop (chart shop-1.4.0)`. */
export const deployName = ({
  manager,
  origin,
}: {
  readonly manager: string;
  readonly origin?:
    | (Record<'kind' | 'name', string> & { readonly chart?: string | undefined })
    | undefined;
}): string => {
  if (origin === undefined)
    return /^kubectl(-client-side-apply)?$/.test(manager) ? 'kubectl apply' : manager;
  const { kind, name, chart } = origin;
  return `${kind === 'Helm' ? 'Helm release' : kind} ${name}${chart ? ` (chart ${chart})` : ''}`;
};

/** Says what an annotation of a pod template is the checksum of, as far as its name shows. */
export const checksumOf = (annotation: string): 'ConfigMap' | 'Secret' | undefined => {
  if (!/checksum|(conf|secret).*hash|hash.*(conf|secret)/i.test(annotation)) return undefined;
  return /secret|credential/i.test(annotation) ? 'Secret' : 'ConfigMap';
};
