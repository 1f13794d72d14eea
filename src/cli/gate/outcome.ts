// SPDX-License-Identifier: Apache-2.0
/** Decides from the workload and its ReleaseVerdict whether the gate opens. Pure. */
import type { Release } from '../../api/release-verdict.ts';
import { lacksTraffic } from '../../base/domain/diagnosis/release.ts';
import { at, countAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { revisionIn } from '../../kubernetes/objects/revision.ts';
import { EXIT, type ExitCode } from '../exit.ts';

/**
 * The revision of a workload's current template: its number, or the revision name of a StatefulSet.
 * `null`: the workload's controller has not acted on the template yet, so its status describes an earlier one.
 */
export const currentRevision = (kind: string, workload: unknown): string | null => {
  // Argo Rollouts writes it as text.
  const observed = Number(at(workload, 'status', 'observedGeneration') ?? 0);
  if (!(observed >= countAt(workload, 0, 'metadata', 'generation'))) return null;
  if (kind === 'StatefulSet') return textAt(workload, 'status', 'updateRevision') || null;
  // A Deployment that is paused, or stops its old pods first, keeps the old revision until it has new pods.
  const hasPods = countAt(workload, 0, 'status', 'updatedReplicas') > 0;
  const revision = revisionIn(textsAt(workload, 'metadata', 'annotations'));
  return (hasPods || isAborted(workload)) && revision !== undefined ? String(revision) : null;
};

const isAborted = (workload: unknown): boolean => at(workload, 'status', 'abort') === true;

const revisionOf = ({ revision, template }: Release): string => String(revision ?? template);

/** What one reading of the cluster shows. */
export interface Reading {
  readonly workload: unknown;
  /** See {@link currentRevision}. */
  readonly current: string | null;
  /** Newest first. */
  readonly releases: readonly Release[];
}

/** Finds the release with a revision; `undefined`: the operator has not reported it. */
export const releaseIn = (reading: Reading, revision: string): Release | undefined => {
  const { workload, current, releases } = reading;
  if (revision !== current) return releases.find((each) => revisionOf(each) === revision);
  // An older entry is of an earlier release of the same template, or of the attempt before a retry.
  const [newest] = releases;
  if (newest === undefined || revisionOf(newest) !== revision) return undefined;
  return (newest.aborted === true) === isAborted(workload) ? newest : undefined;
};

/** The exit code for a release. For a pending one, that after a timeout. */
export const exitCodeOf = (release: Release, allowsNoTraffic: boolean): ExitCode => {
  if (release.verdict === 'Bad' || release.aborted === true) return EXIT.finding;
  if (release.worse === true && release.reason !== 'OtherFault') return EXIT.finding;
  if (release.verdict === 'Good') return EXIT.fine;
  if (!lacksTraffic(release)) return EXIT.undecided;
  // A timeout never passes: the release may have been about to fail.
  return allowsNoTraffic && release.verdict === 'Inconclusive' ? EXIT.fine : EXIT.inconclusive;
};
