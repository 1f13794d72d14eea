// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the commits of a release in an application's history. Neither tool notes the commit on the workload, so the
 * history is matched with the times at which the pod templates were created. Pure.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at, listAt, textAt, timeAt } from '../../kubernetes/objects/raw-json.ts';

/** When a release created its first and its last pod template; usually there is only one. */
export interface ReleaseTimes {
  /** When the template before them was created. */
  readonly previousMs: UnixMs;
  readonly firstMs: UnixMs;
  readonly lastMs: UnixMs;
  /** How long after the application's apply a template may appear. */
  readonly lagMs: number;
}

/** One state that an application has applied. */
export interface Deploy {
  /** The commit; empty if the source is not Git. */
  readonly commit: string;
  readonly startedMs: UnixMs;
  /** Defaults to the start. */
  readonly endedMs?: UnixMs;
  readonly digest?: string;
}

/** The states before and after a release. */
export interface DeployRange<D extends Deploy = Deploy> {
  readonly good: D;
  readonly bad: D;
}

/** Timestamps have whole seconds, and come from different clocks. */
const SLACK_MS = 2_000;
/** Flux records an apply only after its health checks. */
const MAX_DEPLOY_MS = 30 * 60_000;
/** How long the hooks before a Helm upgrade may take, by its default timeout. */
const HELM_HOOKS_MS = 300_000;

/** Extracts the commit from `main@sha1:HASH`, `HASH` or the chart version `1.2.3+HASH`; empty if there is none. */
export const commitOf = (revision: string): string =>
  (/(?:^|sha1:)([0-9a-f]{40})$/.exec(revision) ??
    /\+([0-9a-f]{12})(?:\.\d+)?$/.exec(revision))?.[1] ?? '';

/** Compares commits, of which one may be abbreviated. */
export const isSameCommit = (a = '', b = ''): boolean =>
  a !== '' && b !== '' && (a.startsWith(b) || b.startsWith(a));

/** @param deploys oldest first */
const rangeOf = <D extends Deploy>(
  deploys: readonly D[],
  { previousMs, firstMs, lastMs, lagMs }: ReleaseTimes,
  mayBeRecordedLate = false,
): DeployRange<D> | null => {
  const indexAt = (atMs: UnixMs): number => {
    const before = deploys.findLastIndex(
      ({ startedMs, endedMs = startedMs }) =>
        // One that created the previous template has not created this one too.
        startedMs > previousMs && startedMs <= atMs + SLACK_MS && endedMs >= atMs - lagMs,
    );
    return before >= 0 || !mayBeRecordedLate
      ? before
      : deploys.findIndex(({ startedMs }) => startedMs > atMs && startedMs < atMs + MAX_DEPLOY_MS);
  };
  const [good, bad] = [deploys[indexAt(firstMs) - 1], deploys[indexAt(lastMs)]];
  return good === undefined || bad === undefined ? null : { good, bad };
};

/** Returns the status of a condition; empty if the object does not have it. */
export const conditionOf = (raw: unknown, type: string): string =>
  textAt(
    listAt(raw, 'status', 'conditions').find((each) => textAt(each, 'type') === type),
    'status',
  );

const GO_UNITS: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1_000, ms: 1 };

const goDurationMs = (text: string): number =>
  [...text.matchAll(/([\d.]+)([a-zµ]+)/g)].reduce(
    (sum, [, count, unit = '']) => sum + Number(count) * (GO_UNITS[unit] ?? 0),
    0,
  );

/** An entry in the history of a Kustomization. */
interface Snapshot extends Deploy {
  readonly lastMs: UnixMs;
  /** As its source names it. */
  readonly revision: string;
  /** The commit that an OCI artifact was built from; empty for other sources. */
  readonly origin: string;
}

/**
 * Lists what a Kustomization has applied, oldest first. Flux keeps one snapshot for each digest of the manifests and
 * outcome, with the newest commit that had this digest.
 */
export const snapshotsOf = (raw: unknown): readonly Snapshot[] =>
  listAt(raw, 'status', 'history')
    .map((each) => ({
      commit: commitOf(textAt(each, 'metadata', 'revision')),
      revision: textAt(each, 'metadata', 'revision'),
      origin: commitOf(textAt(each, 'metadata', 'originRevision')),
      digest: textAt(each, 'digest'),
      startedMs:
        (timeAt(each, 'firstReconciled') ?? 0) -
        goDurationMs(textAt(each, 'lastReconciledDuration')),
      endedMs: timeAt(each, 'firstReconciled') ?? 0,
      lastMs: timeAt(each, 'lastReconciled') ?? 0,
    }))
    .toSorted((a, b) => a.startedMs - b.startedMs);

/** Returns the snapshot that a Kustomization has applied last, of all or of one commit. */
export const newestSnapshot = (raw: unknown, commit?: string): Snapshot | undefined =>
  snapshotsOf(raw)
    .filter((each) => commit === undefined || isSameCommit(each.commit, commit))
    .toSorted((a, b) => a.lastMs - b.lastMs)
    .at(-1);

/** Finds a release in the history of a Kustomization. */
export const kustomizationRange = (raw: unknown, times: ReleaseTimes): DeployRange | null => {
  const snapshots = snapshotsOf(raw);
  const last = times.lastMs;
  // While health checks wait for the new pods there is no snapshot yet.
  const attempted = commitOf(textAt(raw, 'status', 'lastAttemptedRevision'));
  const pending =
    conditionOf(raw, 'Healthy') === 'Unknown' &&
    snapshots.every(({ commit, lastMs }) => commit !== attempted && lastMs <= last + SLACK_MS)
      ? [{ commit: attempted, startedMs: last }]
      : [];
  const hasChecks =
    at(raw, 'spec', 'wait') === true || listAt(raw, 'spec', 'healthChecks').length > 0;
  const states = snapshots.filter(
    ({ digest }, index) => index === 0 || snapshots[index - 1]?.digest !== digest,
  );
  const range = rangeOf<Deploy>([...states, ...pending], times, hasChecks);
  if (range === null) return null;
  // Not always the predecessor: a revert makes an older snapshot the current one again.
  const good = snapshots
    .filter(
      ({ startedMs, digest }) => startedMs <= range.good.startedMs || digest === range.good.digest,
    )
    .toSorted((a, b) => a.lastMs - b.lastMs)
    .at(-1);
  // If that has happened since the release, the commit of the snapshot is overwritten.
  return good === undefined || good.lastMs > last + SLACK_MS ? null : { good, bad: range.bad };
};

/** Finds a release in the history of a HelmRelease. The digest is that of the values. */
export const helmRange = (
  raw: unknown,
  times: ReleaseTimes,
): DeployRange<Deploy & { readonly version: string }> | null =>
  rangeOf(
    listAt(raw, 'status', 'history')
      .map((each) => ({
        commit: commitOf(textAt(each, 'chartVersion')),
        version: textAt(each, 'chartVersion'),
        digest: textAt(each, 'configDigest'),
        startedMs: timeAt(each, 'lastDeployed') ?? 0,
      }))
      .toSorted((a, b) => a.startedMs - b.startedMs),
    { ...times, lagMs: HELM_HOOKS_MS },
  );

/** Pairs the sources of a sync or a comparison of Argo CD with their commits. */
export const sourcesOf = (entry: unknown, owner: unknown = entry) => {
  const [sources, revisions] =
    listAt(owner, 'sources').length > 0
      ? [listAt(owner, 'sources'), listAt(entry, 'revisions')]
      : [[at(owner, 'source')], [at(entry, 'revision')]];
  return sources.map((source, index) => {
    const revision = String(revisions[index]);
    return { source, revision, commit: commitOf(revision) };
  });
};

/** The directories that a source contributes: its own, and those of the Helm values that other sources take from it. */
const directoriesOf = (source: unknown, all: readonly unknown[]): readonly string[] => {
  const prefix = `$${textAt(source, 'ref')}/`;
  const values = all
    .flatMap((each) => listAt(each, 'helm', 'valueFiles').map(String))
    .filter((file) => file.startsWith(prefix))
    .map((file) => file.slice(prefix.length).replace(/[^/]*$/, ''));
  const own = textAt(source, 'path');
  return own === '' && values.length > 0 ? values : [own, ...values];
};

const commonDirectory = (directories: readonly string[]): string => {
  const [first = [], ...others] = directories.map((each) =>
    each.split('/').filter((part) => part !== '' && part !== '.'),
  );
  const end = first.findIndex((part, index) => others.some((each) => each[index] !== part));
  return first.slice(0, end < 0 ? undefined : end).join('/');
};

const syncRange = (raw: unknown, times: ReleaseTimes) => {
  const syncOf = (entry: unknown, startedMs: UnixMs | null, endedMs: UnixMs | null) => ({
    commit: '',
    startedMs: startedMs ?? endedMs ?? 0,
    endedMs: endedMs ?? Number.POSITIVE_INFINITY,
    sources: sourcesOf(entry),
  });
  const history = listAt(raw, 'status', 'history').map((each) =>
    syncOf(each, timeAt(each, 'deployStartedAt'), timeAt(each, 'deployedAt')),
  );
  // A sync enters the history only when it has succeeded.
  const operation = at(raw, 'status', 'operationState');
  const unfinished = ['', 'Succeeded'].includes(textAt(operation, 'phase'))
    ? []
    : [
        syncOf(
          at(operation, 'syncResult'),
          timeAt(operation, 'startedAt'),
          timeAt(operation, 'finishedAt'),
        ),
      ];
  return rangeOf([...history, ...unfinished], times);
};

/**
 * If a release changed the sources in an Application's own spec, returns the new commits on the branches that it
 * follows, which may be the cause too; otherwise `null`.
 */
export const commitsBesideEdit = (raw: unknown, times: ReleaseTimes): readonly string[] | null => {
  const range = syncRange(raw, times);
  if (range === null) return null;
  const { good, bad } = range;
  const [before, after] = [good, bad].map(({ sources }) => sources.map(({ source }) => source));
  if (JSON.stringify(before) === JSON.stringify(after)) return null;
  return bad.sources
    .filter(
      ({ source, revision }, index) =>
        revision !== good.sources[index]?.revision &&
        textAt(source, 'targetRevision') === textAt(before?.[index], 'targetRevision'),
    )
    .map(({ commit }) => commit);
};

/** Finds a release in the history of an Argo CD Application, with the source whose commit it changed. */
export const applicationRange = (
  raw: unknown,
  times: ReleaseTimes,
): (DeployRange & { readonly source: unknown; readonly path: string }) | null => {
  const range = syncRange(raw, times);
  if (range === null) return null;
  const { good, bad } = range;
  const [before, all = []] = [good, bad].map(({ sources }) => sources.map(({ source }) => source));
  // If the Application itself has changed, such as a parameter or a chart version, a new commit may be unrelated.
  if (JSON.stringify(before) !== JSON.stringify(all)) return null;
  const changed = bad.sources
    .map((each, index) => ({ ...each, previous: good.sources[index]?.commit ?? '' }))
    .filter(({ commit, previous }) => commit !== previous);
  // Several sources may be directories of one repository.
  const [one] = changed;
  if (one === undefined || changed.some(({ commit }) => commit !== one.commit)) return null;
  return {
    good: { ...good, commit: one.previous },
    bad: { ...bad, commit: one.commit },
    source: one.source,
    path: commonDirectory(changed.flatMap(({ source }) => directoriesOf(source, all))),
  };
};
