// SPDX-License-Identifier: Apache-2.0
/**
 * Groups changes into deploys. A deploy is what one Helm release, Kustomization, Application or `kubectl apply` changed
 * together in a namespace. Unless Helm's revisions are known, that is inferred from field managers, labels and times.
 */
import type { UnixMs } from '../runtime/clock.ts';
import {
  isEdit,
  isHomeostatChange,
  isRemoval,
  isRestartOnly,
  type ObservedChange,
  type Origin,
} from './change.ts';

/** How long one `helm upgrade` or `kubectl apply` takes to write its objects. `slow` allows for hooks and sync waves. */
export const DEPLOY_MS = { usual: 10_000, slow: 60_000 } as const;

/** Who has written an object: its field manager, and the release or Application that its labels name. */
export type Deployer = Pick<ObservedChange, 'manager' | 'origin'>;
export type Write = Deployer & Pick<ObservedChange, 'atMs'>;

/** One deploy, or several in a row. */
export interface DeploySpan extends Deployer {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
}

/** The revision of a Helm release before a deploy, and the one that the deploy has made. */
interface HelmRevisions {
  readonly from: number;
  readonly to: number;
}

export interface Deploy extends DeploySpan {
  readonly changes: readonly ObservedChange[];
  /** Known if `changes` has a `Release`. */
  readonly helm?: HelmRevisions | undefined;
}

/** Returns the revisions before the first and after the last `Release` among the changes of one Helm release. */
export const helmRevisionsIn = (changes: readonly ObservedChange[]): HelmRevisions | undefined => {
  const revisions = changes
    .filter(({ kind }) => kind === 'Release')
    .flatMap(({ fields }) => fields);
  if (revisions.length === 0 || revisions.some(({ from }) => from === undefined)) return undefined;
  return {
    from: Math.min(...revisions.map(({ from }) => Number(from))),
    to: Math.max(...revisions.map(({ to }) => Number(to))),
  };
};

export interface ServingHistory {
  /** Returns whether the changed object stayed healthy, before `untilMs`, for long enough that a fault would have shown. */
  hasServed(change: ObservedChange, untilMs: UnixMs): boolean;
}

/**
 * Returns whether a field manager may write several objects as one deploy. The HPA, which writes as
 * `kube-controller-manager`, and these kubectl commands change one object at a time. The final `?` also matches the
 * empty name of an unknown manager, which links nothing.
 */
export const isDeployTool = (manager: string): boolean =>
  !/^(kubectl-(edit|patch|set|rollout)|kube-controller-manager)?$/.test(manager);

const idOf = ({ kind, namespace, name }: Origin): string => `${kind} ${namespace}/${name}`;

type Deployed = Pick<Deployer, 'origin'>;

const mayShareOrigin = ({ origin: a }: Deployed, { origin: b }: Deployed): boolean =>
  a === undefined || b === undefined || idOf(a) === idOf(b);

/** Returns whether the labels of an object name the release of a `Release`. */
export const belongsToRelease = (object: Deployed, release: Deployed): boolean =>
  object.origin !== undefined && mayShareOrigin(object, release);

export const isSameDeployer = (a: Deployer, b: Deployer): boolean =>
  a.manager === b.manager && isDeployTool(a.manager) && mayShareOrigin(a, b);

export const isSameDeploy = (a: Write, b: Write, withinMs: number = DEPLOY_MS.slow): boolean =>
  isSameDeployer(a, b) && Math.abs(a.atMs - b.atMs) <= withinMs;

/** Returns whether a change may have been made during a deploy. `earliestMs` counts, because polls see changes late. */
export const isDuring = (
  { atMs, earliestMs = atMs }: ObservedChange,
  { fromMs, toMs }: DeploySpan,
): boolean => atMs >= fromMs - DEPLOY_MS.usual && earliestMs <= toMs + DEPLOY_MS.usual;

/**
 * Returns whether someone has deployed after an action that ended at `endMs`. Writes in the first seconds do not count,
 * because they may still belong to the deploy that ended the action. Nor do restarts and Homeostat's own writes.
 */
export const isDeployedAfter = (changes: readonly ObservedChange[], endMs: UnixMs): boolean =>
  changes.some(
    (change) =>
      (change.earliestMs ?? change.atMs) > endMs + DEPLOY_MS.usual &&
      (['Template', 'ConfigMap', 'Service', 'Route', 'Release'].includes(change.kind) ||
        isRemoval(change)) &&
      isEdit(change) &&
      !isHomeostatChange(change) &&
      !isRestartOnly(change),
  );

/** Returns whether two changes are to the same aspect of one object, such as the template of a Deployment. */
export const changesSamePart = (a: ObservedChange, b: ObservedChange): boolean =>
  a.kind === b.kind && a.object.kind === b.object.kind && a.object.name === b.object.name;

const writeSameObject = (a: Deploy, b: Deploy): boolean =>
  a.changes.some((first) => b.changes.some((second) => changesSamePart(first, second)));

/**
 * Appends each part to the previous deploy of the same deployer, if the pause between them is short enough. A deploy
 * writes each object only once, so a part that writes an object again starts a new deploy. `parts` are oldest first.
 */
const joinParts = (
  parts: readonly Deploy[],
  maxPauseMs: (earlier: Deploy, later: Deploy) => number,
): Deploy[] => {
  const deploys: Deploy[] = [];
  for (const part of parts) {
    const index = deploys.findLastIndex((deploy) => isSameDeployer(deploy, part));
    const last = deploys[index];
    const continues =
      last !== undefined &&
      !part.changes.some(({ kind }) => kind === 'Release') &&
      part.fromMs - last.toMs <= maxPauseMs(last, part) &&
      !writeSameObject(last, part);
    if (continues)
      deploys[index] = {
        ...last,
        origin: last.origin?.chart ? last.origin : (part.origin ?? last.origin),
        toMs: part.toMs,
        changes: [...last.changes, ...part.changes],
      };
    else deploys.push(part);
  }
  return deploys;
};

/** Returns a deploy that consists of a single change. */
export const alone = (change: ObservedChange): Deploy => {
  const { manager, origin, atMs } = change;
  return { manager, origin, fromMs: atMs, toMs: atMs, changes: [change] };
};

/** The clock of the API server, which dates a revision, may be ahead of the one that dates a write. */
const SKEW_MS = 2_000;

/** Returns one part for each Helm revision, with the writes that it is known to have made, and one for each other write. */
const partsOf = (writes: readonly ObservedChange[]): readonly Deploy[] => {
  const releases = writes.filter(({ kind }) => kind === 'Release');
  const byRevision = Map.groupBy(writes, (write) => {
    if (write.kind === 'Release') return write;
    const release = releases.findLast(
      (each) => belongsToRelease(write, each) && each.atMs <= write.atMs + SKEW_MS,
    );
    // A later write may belong to a revision that has not been scraped yet.
    return release && write.atMs <= (release.knownUntilMs ?? release.atMs) ? release : write;
  });
  return [...byRevision].map(([first, changes]) => {
    const others = changes.filter((each) => each !== first);
    return {
      // The watched objects have the real field manager, and the chart.
      ...alone(others.find(({ kind }) => kind !== 'Secret') ?? first),
      fromMs: Math.min(...changes.map(({ atMs }) => atMs)),
      toMs: Math.max(...changes.map(({ atMs }) => atMs)),
      changes: [first, ...others],
    };
  });
};

/** Groups the changes of a namespace into deploys, the oldest first. An edit by hand belongs to no deploy. */
export const deploysIn = (
  changes: readonly ObservedChange[],
  history?: ServingHistory,
): readonly Deploy[] => {
  const sorted = changes.toSorted((a, b) => a.atMs - b.atMs);
  // A Secret has an origin only if it belongs to a revision.
  const isWrite = (change: ObservedChange): boolean =>
    change.kind === 'Secret'
      ? change.origin !== undefined
      : isDeployTool(change.manager) && !isHomeostatChange(change);
  // A wave is a run of writes with hardly a pause between them.
  const waves = joinParts(partsOf(sorted.filter(isWrite)), () => DEPLOY_MS.usual);

  // Waves that follow each other slowly may still be one deploy, unless all its edits had already proved healthy.
  const hasEndedBefore = (earlier: Deploy, { fromMs }: Deploy): boolean => {
    const edits = earlier.changes.filter(isEdit);
    // No history is kept of these.
    const isOver = (edit: ObservedChange) =>
      edit.kind === 'Release' || edit.kind === 'Secret' || history?.hasServed(edit, fromMs);
    return edits.length > 0 && edits.every(isOver);
  };
  const deploys = joinParts(waves, (earlier, later) => {
    // A pause of 0 keeps the waves apart. Only labels that name the release show that two waves belong together, and a
    // Kustomization never pauses, because it has no hooks or waves.
    if (!earlier.origin || !later.origin || earlier.origin.kind === 'Kustomization') return 0;
    return hasEndedBefore(earlier, later) ? 0 : DEPLOY_MS.slow;
  });

  // Kubernetes does not record who deletes an object or a field, so such a change joins the deploy of its time.
  const withoutManager = Map.groupBy(
    sorted.filter((each) => each.manager === '' && each.kind !== 'Flag' && !isWrite(each)),
    (change) =>
      deploys.findLast((deploy) => isDuring(change, deploy) && mayShareOrigin(deploy, change)),
  );
  return deploys.map((deploy) => {
    const helm = helmRevisionsIn(deploy.changes);
    const changes = [...deploy.changes, ...(withoutManager.get(deploy) ?? [])];
    return { ...deploy, changes, ...(helm && { helm }) };
  });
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

/** Guesses from its name whether a pod template annotation is the checksum of a ConfigMap or of a Secret. */
export const checksumOf = (annotation: string): 'ConfigMap' | 'Secret' | undefined => {
  if (!/checksum|(conf|secret).*hash|hash.*(conf|secret)/i.test(annotation)) return undefined;
  return /secret|credential/i.test(annotation) ? 'Secret' : 'ConfigMap';
};
