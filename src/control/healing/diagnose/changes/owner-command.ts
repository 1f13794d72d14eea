// SPDX-License-Identifier: Apache-2.0
/**
 * Builds the command with which the tool that made a deploy undoes all of it: Helm, Argo CD, Flux or `kubectl apply`.
 */

import type { ManualStep } from '../../../../api/replication.ts';
import type { ChangeKind, ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { type Deployer, isDeployTool } from '../../../../base/domain/diagnosis/deploy.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';
import { ARGOCD, originOf } from '../../../../kubernetes/objects/origin.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';

const step = (purpose: string, command: string): ManualStep => ({
  purpose,
  command,
  loses: 'the other changes of that deploy',
});

const kubectlStep = (manager: string, namespace: string): ManualStep | undefined => {
  if (!manager.startsWith('kubectl') || !isDeployTool(manager)) return undefined;
  // Server-side apply has the field manager `kubectl`. Client-side apply has `kubectl-client-side-apply`.
  const serverSide = manager === 'kubectl' ? ' --server-side' : '';
  return step(
    'apply all manifests of the previous version, with `-k` for Kustomize',
    `kubectl apply${serverSide} -n ${shellQuoted(namespace)} -f PREVIOUS_MANIFESTS`,
  );
};

/**
 * Without a revision, Helm takes the one before the last, even if that is the bad one. Revisions are in Secrets, which
 * are not read, so the user has to look it up.
 */
const helmStep = (name: string, namespace: string, fromMs: UnixMs | undefined): ManualStep => {
  const before = fromMs === undefined ? '' : ` before the upgrade at ${timeText(fromMs)}`;
  return {
    purpose: `return to the last good REVISION${before}, which \`helm history ${name} -n ${namespace}\` lists (this deletes what that revision lacks, volume claims included)`,
    command: `helm rollback ${name} REVISION -n ${namespace}`,
    loses:
      'all later changes, and the data of the claims and CRDs that they added. What hooks have changed stays',
  };
};

/** Returns `undefined` if no known tool made the deploy. */
export const undoStep = (
  { manager, origin, fromMs }: Deployer & { readonly fromMs?: UnixMs },
  ownNamespace: string,
): ManualStep | undefined => {
  if (origin === undefined) return kubectlStep(manager, ownNamespace);
  const { kind, namespace, name } = origin;
  if (kind === 'Helm') return helmStep(name, namespace, fromMs);
  if (kind === 'Application') {
    const application = namespace === ARGOCD ? name : `${namespace}/${name}`;
    return step(
      'revert the whole commit in Git, then have Argo CD apply that',
      `argocd app sync ${application}`,
    );
  }
  // The remaining kinds, HelmRelease and Kustomization, belong to Flux.
  return step(
    'revert the whole commit in Git, then have Flux apply that',
    `flux reconcile ${kind.toLowerCase()} ${name} -n ${namespace} --with-source`,
  );
};

/**
 * Adds a restart to the undo of a deploy that changed ConfigMaps but no template, because the tool then restarts no
 * pod.
 */
export const withRestart = (
  undo: ManualStep | undefined,
  changes: readonly ObservedChange[],
): ManualStep | undefined => {
  const has = (wanted: ChangeKind): boolean => changes.some(({ kind }) => kind === wanted);
  return undo && has('ConfigMap') && !has('Template')
    ? { ...undo, purpose: `${undo.purpose}, then restart the pods that read its ConfigMaps` }
    : undo;
};

/**
 * Returns the undo of the tool that manages an object. After an edit by hand there is none, because `helm rollback`
 * would undo a good upgrade.
 * @param manager the field manager that made the change
 */
export const ownerStep = (object: unknown, manager: string): ManualStep | undefined =>
  undoStep({ manager, origin: originOf(object, manager) }, textAt(object, 'metadata', 'namespace'));

/**
 * Words the undo as the end of a refusal. Events and HealingActions need this, because they have no field for a manual
 * step.
 */
export const undoWhole = (undo: ManualStep | undefined): string =>
  undo === undefined ? 'deploy the whole previous version' : `${undo.purpose}: \`${undo.command}\``;

/**
 * Puts a warning before the purpose of an undo, because the previous version may not work with migrated data.
 * @param migrator what ran the migration, such as `Job migrate`
 */
export const afterMigration = (
  migrator: string,
  undo: ManualStep | undefined,
  namespace: string,
): ManualStep => ({
  purpose: `deploy a fix; go back only if the previous version works with the data that ${migrator} has left${undo ? `. For that, ${undo.purpose}` : ''}`,
  command: undo?.command ?? `kubectl get jobs,pods -n ${namespace}`,
  loses: 'data, if the previous version misreads it',
});
