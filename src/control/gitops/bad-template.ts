// SPDX-License-Identifier: Apache-2.0
/** Answers whether an application would still give a workload what its bad release gave it. */
import type { GitRelease } from '../../api/incident-source.ts';
import type { GitBaseline } from '../../api/suspension.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { collectionOf } from '../../base/domain/cluster/workload-kinds.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { listAt, textAt, textsAt, timeAt } from '../../kubernetes/objects/raw-json.ts';
import { readObject } from '../gather/reads.ts';
import { nameOf } from './application.ts';
import { type GitOpsPorts, helmDigestsOf, problemOf } from './baseline.ts';
import { conditionOf, isSameCommit, newestSnapshot, snapshotsOf } from './deploys.ts';
import { type DesiredState, isSynced, readDesiredState, sourcesAt } from './desired-state.ts';
import { asSynced } from './hydrator.ts';
import { readNamed } from './read-release.ts';
import { readInputs } from './sources/application-inputs.ts';

/** The answer, with its reason as a clause. */
export interface BadTemplateAnswer {
  readonly answer: 'Yes' | 'No' | 'Unknown';
  readonly message: string;
  /** The commit, if it has what the last good one had. */
  readonly revertedIn?: string;
}

/** Covers the difference between our clock and the tool's, and a comparison that was in progress. */
const SETTLE_MS = 2_000;

const unknown = (message: string): BadTemplateAnswer => ({ answer: 'Unknown', message });

/** Compares the commit, or the digest that Flux computed for it, with those of the release. */
const byIdentity = (
  release: GitRelease,
  { raw, commit, isArtifact }: DesiredState,
): BadTemplateAnswer => {
  const digest = newestSnapshot(raw, isArtifact ? undefined : commit)?.digest;
  const is = (revision?: string, known?: string): boolean =>
    isSameCommit(commit, revision) || (digest !== undefined && digest === known);
  const has = (which: string): string =>
    `${commit === '' ? 'its artifact' : `commit ${commit.slice(0, 12)}`} has the manifests of the ${which} revision`;
  if (is(release.badRevision, release.badDigest)) return { answer: 'Yes', message: has('bad') };
  return is(release.goodRevision, release.goodDigest)
    ? { answer: 'No', message: has('good'), ...(commit !== '' && { revertedIn: commit }) }
    : unknown('');
};

/** Only a new commit shows what has changed in an artifact. Without one, any change of its manifests counts. */
const isRebuilt = ({ isArtifact, commit, raw }: DesiredState, baseline?: GitBaseline): boolean =>
  isArtifact === true &&
  baseline?.manifestsDigest !== undefined &&
  ['', baseline.revision].includes(commit) &&
  newestSnapshot(raw)?.digest !== baseline.manifestsDigest;

const textsFor = ({ deploy }: GitRelease) =>
  deploy
    ? {
        same: 'has the values of the bad deploy',
        changed: 'changes the values of the bad deploy, or the pods that use them',
      }
    : {
        same: 'has the pod template and the configuration of the bad release',
        changed: 'changes the pod template or its configuration',
      };

const bySources = async (
  { git }: GitOpsPorts,
  release: GitRelease,
  state: DesiredState,
  baseline: GitBaseline | undefined,
): Promise<BadTemplateAnswer> => {
  const { commit, sources, subject } = state;
  const { goodRevision, badRevision } = release;
  const texts = textsFor(release);
  if (isRebuilt(state, baseline))
    return { answer: 'No', message: 'its OCI artifact has other manifests' };
  if (sources.length === 0)
    return unknown('the current revision of the application cannot be read');
  const digestAt = async (revision: string) =>
    (
      await readInputs(
        git,
        sourcesAt(state, revision, baseline?.path),
        subject,
        baseline?.revision ?? badRevision,
      )
    )?.digest;
  try {
    const bad = baseline?.digest ?? (badRevision && (await digestAt(badRevision)));
    if (!bad)
      return unknown(release.missing ?? 'the files of the bad revision do not have the workload');
    const now = await digestAt(commit);
    const what = commit === '' ? 'the application' : `commit ${commit.slice(0, 12)}`;
    const same = {
      answer: 'Yes',
      message: `${what} ${texts.same}`,
    } as const;
    if (now === bad && baseline?.digest !== undefined) return same;
    const good = goodRevision && (await digestAt(goodRevision).catch(problemOf));
    if (now === bad)
      return good === bad ? unknown('the files in Git do not show the release') : same;
    const message = `${what} ${texts.changed}`;
    return { answer: 'No', message, ...(good && now === good && { revertedIn: commit }) };
  } catch (error) {
    return unknown(problemOf(error));
  }
};

/** Returns whether the tool has found the workload equal to Git, or made it so, after a time. */
const isInSync = (release: GitRelease, state: DesiredState, workload: unknown, afterMs: UnixMs) => {
  const { raw } = state;
  if (release.application?.kind === 'Application')
    return isSynced(state, workload) && (timeAt(raw, 'status', 'reconciledAt') ?? 0) > afterMs;
  const isSkipped = ['labels', 'annotations'].some((field) =>
    ['reconcile', 'ssa'].some(
      (name) => textsAt(workload, 'metadata', field)[`kustomize.toolkit.fluxcd.io/${name}`],
    ),
  );
  return (
    release.application?.kind === 'Kustomization' &&
    // The objects of a revert may be skipped although the workload is not.
    release.deploy === undefined &&
    !isSkipped &&
    conditionOf(raw, 'Ready') === 'True' &&
    snapshotsOf(raw).some(({ lastMs }) => lastMs > afterMs)
  );
};

/** Flux goes on upgrading a suspended HelmRelease, and each upgrade writes the template that its chart and values give. */
const byUpgrade = (
  raw: unknown,
  goodSinceMs: UnixMs,
  baseline?: GitBaseline,
): BadTemplateAnswer => {
  const [newest] = listAt(raw, 'status', 'history');
  if (newest === undefined) return unknown('its HelmRelease was deleted or cannot be read');
  const isUpgraded =
    baseline?.digest === undefined
      ? (timeAt(newest, 'lastDeployed') ?? 0) > goodSinceMs
      : !helmDigestsOf(raw).includes(baseline.digest);
  const version = textAt(newest, 'chartVersion').slice(0, 128);
  return isUpgraded
    ? { answer: 'No', message: `Flux has upgraded its HelmRelease, with chart version ${version}` }
    : {
        answer: 'Yes',
        message: 'its HelmRelease has the chart version and the values of the bad release',
      };
};

/**
 * Asks the cluster, then the Git host, whose answers about a commit are cached. It can take as long as the host does.
 * @param recorded with what was recorded before a suspension; without that the bad revision is read
 * @param goodSinceMs since when the live template is known not to be the bad one; `null` if it is, or may be
 */
export const holdsBadTemplate = async (
  ports: GitOpsPorts,
  recorded: GitRelease & { readonly baseline?: GitBaseline | undefined },
  workload: WorkloadRef,
  goodSinceMs: UnixMs | null,
): Promise<BadTemplateAnswer> => {
  const [release, { baseline }] = [asSynced(recorded), recorded];
  const { application, parent } = release;
  if (application === undefined) return unknown(release.missing ?? 'the application is not known');
  if (application.kind === 'HelmRelease' && goodSinceMs !== null)
    return byUpgrade(await readNamed(ports, application), goodSinceMs, baseline);
  const state = await readDesiredState(ports, release, workload);
  if (state === null)
    return unknown(`${nameOf(parent ?? application)} was deleted or cannot be read`);
  const identity = byIdentity(release, state);
  if (identity.answer === 'No') return identity;
  // The same commit may give another template, if the application itself has changed.
  const compared = await bySources(ports, release, state, baseline);
  if (compared.answer !== 'Unknown') return compared;
  if (identity.answer === 'Yes') return identity;
  if (goodSinceMs === null) return compared;
  const { kind, namespace, name } = workload;
  const live = await readObject(ports, { ...collectionOf(kind), namespace, name });
  return live.kind === 'known' && isInSync(release, state, live.value, goodSinceMs + SETTLE_MS)
    ? {
        answer: 'No',
        message: `${nameOf(application)} is in sync with ${release.deploy ? 'other values' : 'another template'}`,
      }
    : compared;
};
