// SPDX-License-Identifier: Apache-2.0
/** The command with which the tool that made a deploy undoes all of it. Pure. */

import type { ManualStep } from '../../../../api/replication.ts';
import type { ChangeKind, ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { type Deployer, isDeployTool } from '../../../../base/domain/diagnosis/deploy.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';
import { ARGOCD, originOf } from '../../../../kubernetes/objects/origin.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';

const step = (purpose: string, command: string): ManualStep => ({
  purpose,
  command,
  loses: 'the other changes of that deploy',
});

/** @param isRepeated the previous revision is not known to be good */
export const undoStep = (
  { manager, origin }: Deployer,
  ownNamespace: string,
  isRepeated = false,
): ManualStep | undefined => {
  if (origin === undefined)
    return manager.startsWith('kubectl') && isDeployTool(manager)
      ? step(
          'apply all manifests of the previous version, with `-k` for Kustomize',
          `kubectl apply${manager === 'kubectl' ? ' --server-side' : ''} -n ${shellQuoted(ownNamespace)} -f PREVIOUS_MANIFESTS`,
        )
      : undefined;
  const { kind, namespace, name } = origin;
  if (kind === 'Helm')
    return isRepeated
      ? step(
          'return to the last good revision, which `helm history` lists',
          `helm rollback ${name} REVISION -n ${namespace}`,
        )
      : step('undo the whole upgrade with Helm', `helm rollback ${name} -n ${namespace}`);
  return kind === 'Application'
    ? step(
        'revert the whole commit in Git, then have Argo CD apply that',
        `argocd app sync ${namespace === ARGOCD ? '' : `${namespace}/`}${name}`,
      )
    : step(
        'revert the whole commit in Git, then have Flux apply that',
        `flux reconcile ${kind.toLowerCase()} ${name} -n ${namespace} --with-source`,
      );
};

/** Without a checksum, the tool's own undo restarts no pod. @param changes those of the deploy */
export const withRestart = (
  own: ManualStep | undefined,
  changes: readonly ObservedChange[],
): ManualStep | undefined => {
  const has = (wanted: ChangeKind): boolean => changes.some(({ kind }) => kind === wanted);
  return own && has('ConfigMap') && !has('Template')
    ? { ...own, purpose: `${own.purpose}, then restart the pods that read its ConfigMaps` }
    : own;
};

/** After an edit by hand there is none: `helm rollback` would undo a good upgrade. @param manager it has made the change */
export const ownerStep = (
  object: unknown,
  manager: string,
  isRepeated = false,
): ManualStep | undefined =>
  undoStep(
    { manager, origin: originOf(object, manager) },
    textAt(object, 'metadata', 'namespace'),
    isRepeated,
  );

/** The end of a refusal, for Events and HealingActions, which have no manual step. */
export const undoWhole = (own: ManualStep | undefined): string =>
  own === undefined ? 'deploy the whole previous version' : `${own.purpose}: \`${own.command}\``;

/** The owner's command, for after a migration. @param what ran it */
export const afterMigration = (
  what: string,
  own: ManualStep | undefined,
  namespace: string,
): ManualStep => ({
  purpose: `deploy a fix; go back only if the previous version works with the data that ${what} has left`,
  command: own?.command ?? `kubectl get jobs,pods -n ${namespace}`,
  loses: 'data, if the previous version misreads it',
});
