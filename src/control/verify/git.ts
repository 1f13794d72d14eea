// SPDX-License-Identifier: Apache-2.0
/** What the input says about the deployer of a workload. */

import { parseJson } from '../../base/domain/runtime/json.ts';
import { at, countAt, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { gitToolOf } from '../../kubernetes/objects/replica-owner.ts';
import { isLive, type Manifest } from './manifest.ts';

/** How a workload is deployed. */
export interface GitSource {
  /** `spec.replicas` as it is deployed; `null` if the manifest leaves it out, or that is not known. */
  readonly replicas: number | null;
  /** The tool that is known to revert a change of the replicas by itself; `null`: none. */
  readonly revertedBy: 'Argo CD' | 'Flux' | null;
  /** The Argo CD Application that deploys the workload, if the input has it. */
  readonly application: Manifest | undefined;
}

const lastApplied = (raw: unknown): unknown =>
  parseJson(
    textAt(raw, 'metadata', 'annotations', 'kubectl.kubernetes.io/last-applied-configuration'),
  );

/** A live object always has `spec.replicas`, so only its managers show whether somebody deploys the field. */
const deployedReplicas = (workload: Manifest): number | null => {
  const { raw } = workload;
  const applied = isLive(workload) ? lastApplied(raw) : raw;
  const source = applied ?? (gitToolOf(raw, 'replicas') === null ? null : raw);
  const replicas = countAt(source, -1, 'spec', 'replicas');
  return replicas < 0 ? null : replicas;
};

const applicationOf = ({ id, raw }: Manifest, applications: readonly Manifest[]) => {
  const [tracked] = textAt(raw, 'metadata', 'annotations', 'argocd.argoproj.io/tracking-id').split(
    ':',
  );
  const named = tracked || textAt(raw, 'metadata', 'labels', 'argocd.argoproj.io/instance');
  if (named !== '') return applications.find((each) => each.id.name === named);
  const candidates = applications.filter(
    (each) => textAt(each.raw, 'spec', 'destination', 'namespace') === id.namespace,
  );
  const instance = textAt(raw, 'metadata', 'labels', 'app.kubernetes.io/instance');
  return candidates.length === 1
    ? candidates[0]
    : candidates.find((each) => each.id.name === instance);
};

const ignoresReplicas = (application: Manifest, { id }: Manifest): boolean =>
  listAt(application.raw, 'spec', 'ignoreDifferences').some(
    (each) =>
      [id.kind, '*'].includes(textAt(each, 'kind')) &&
      [id.name, ''].includes(textAt(each, 'name')) &&
      (listAt(each, 'jsonPointers').includes('/spec/replicas') ||
        listAt(each, 'jqPathExpressions').some((path) => String(path).includes('.spec.replicas')) ||
        listAt(each, 'managedFieldsManagers').includes('kube-controller-manager')),
  );

const revertedBy = (workload: Manifest, application: Manifest | undefined) => {
  if (application !== undefined) {
    const automated = at(application.raw, 'spec', 'syncPolicy', 'automated');
    const selfHeals = at(automated, 'selfHeal') === true && at(automated, 'enabled') !== false;
    return selfHeals && !ignoresReplicas(application, workload) ? 'Argo CD' : null;
  }
  // Flux corrects drift of a Kustomization at every interval, but of a HelmRelease only on request.
  const { raw } = workload;
  const flux = (marks: string, name: string): string =>
    textAt(raw, 'metadata', marks, `kustomize.toolkit.fluxcd.io/${name}`).toLowerCase();
  const isLeftAlone =
    flux('annotations', 'reconcile') === 'disabled' ||
    ['ignore', 'ifnotpresent'].includes(flux('annotations', 'ssa'));
  return flux('labels', 'name') !== '' && !isLeftAlone ? 'Flux' : null;
};

/** Reads how a workload is deployed. */
export const gitSourceOf = (workload: Manifest, applications: readonly Manifest[]): GitSource => {
  const application = applicationOf(workload, applications);
  const replicas = deployedReplicas(workload);
  return {
    replicas,
    revertedBy: replicas === null ? null : revertedBy(workload, application),
    application,
  };
};
