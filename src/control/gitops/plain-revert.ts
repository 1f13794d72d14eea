// SPDX-License-Identifier: Apache-2.0
/** Predicts whether `holdsBadTemplate` would recognize a plain revert from the cluster alone, without reading Git. Pure. */
import type { GitRelease } from '../../api/incident-source.ts';
import { listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';

export interface RevertFacts {
  readonly release: GitRelease | undefined;
  readonly application: unknown;
  /** With the bad template. */
  readonly workload: unknown;
  readonly goodTemplate: unknown;
}

/** Argo CD must report the workload as Synced. A rollback restores only the template, and charts repeat its labels outside. */
const ofArgo = ({ workload, goodTemplate }: RevertFacts): string | null => {
  const good = textsAt(goodTemplate, 'metadata', 'labels');
  const bad = textsAt(workload, 'spec', 'template', 'metadata', 'labels');
  const changed = Object.entries(textsAt(workload, 'metadata', 'labels')).find(
    ([name, value]) => bad[name] === value && (good[name] ?? value) !== value,
  );
  return changed ? `its label \`${changed[0]}\` would keep it OutOfSync` : null;
};

/** Flux must report the digest of the good manifests again, for what its source has fetched. */
const ofKustomization = ({ release, application }: RevertFacts): string | null => {
  const { goodDigest, badDigest, repository } = release ?? {};
  const isArtifact = textAt(application, 'spec', 'sourceRef', 'kind') === 'OCIRepository';
  const isTraced = (isArtifact ? badDigest : repository) !== undefined;
  return isTraced && goodDigest !== undefined && goodDigest !== badDigest
    ? null
    : 'its Kustomization does not show the last good manifests and their source';
};

/** Returns why a revert would go unnoticed, as a clause; `null` if it would be recognized. */
export const whyRevertIsMissed = (facts: RevertFacts): string | null => {
  switch (facts.release?.application?.kind) {
    case 'Application':
      return ofArgo(facts);
    case 'Kustomization':
      return ofKustomization(facts);
    case 'HelmRelease':
      return listAt(facts.application, 'status', 'history').length > 0
        ? null
        : 'an upgrade would not be seen';
    default:
      return 'its release has not been traced to an application';
  }
};
