// SPDX-License-Identifier: Apache-2.0
/** The command with which the tool that made a deploy undoes all of it. Pure. */
import type { ManualStep } from '../../../../../api/replication.ts';
import { shellQuoted } from '../../../../../base/domain/shell-quote.ts';
import { textAt, textsAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { GIT_MANAGERS } from '../../../../../kubernetes/objects/replica-owner.ts';
import { candidatesOf, isValidName } from '../../../../gitops/application.ts';
import { isDeployTool } from './halves.ts';

const LOSES = 'the other changes of that deploy';
const ARGOCD = 'argocd';

/** The arguments that name a release. After an edit by hand there are none: `helm rollback` would undo a good upgrade. */
export const helmReleaseOf = (object: unknown, manager: string): string | undefined => {
  const annotations = textsAt(object, 'metadata', 'annotations');
  const [name = '', namespace = ''] = ['name', 'namespace'].map(
    (each) => annotations[`meta.helm.sh/release-${each}`],
  );
  return /helm/i.test(manager) &&
    !GIT_MANAGERS.has(manager) &&
    isValidName({ kind: 'HelmRelease', namespace, name })
    ? `${name} -n ${namespace}`
    : undefined;
};

const syncCommand = (object: unknown, isFlux: boolean): string | undefined => {
  const found = candidatesOf(object, ARGOCD).find(
    ({ kind }) => (kind !== 'Application') === isFlux,
  );
  if (found === undefined) return undefined;
  const { kind, namespace, name } = found;
  return isFlux
    ? `flux reconcile ${kind.toLowerCase()} ${name} -n ${namespace} --with-source`
    : `argocd app sync ${namespace === ARGOCD ? '' : `${namespace}/`}${name}`;
};

/** @param manager the field manager that has made the change */
export const ownerStep = (object: unknown, manager: string): ManualStep | undefined => {
  const step = (purpose: string, command: string | undefined) =>
    command === undefined ? undefined : { purpose, command, loses: LOSES };
  const tool = GIT_MANAGERS.get(manager);
  if (tool !== undefined)
    return step(
      `revert the whole commit in Git, then have ${tool} apply that`,
      syncCommand(object, tool === 'Flux'),
    );
  const release = helmReleaseOf(object, manager);
  if (release !== undefined)
    return step(
      'undo the whole upgrade with Helm; if the previous revision is bad too, add the number of a good one from `helm history`',
      `helm rollback ${release}`,
    );
  const isApply = manager.startsWith('kubectl') && isDeployTool(manager);
  const flag = manager === 'kubectl' ? ' --server-side' : '';
  return step(
    'apply all manifests of the previous version, with `-k` for Kustomize',
    isApply
      ? `kubectl apply${flag} -n ${shellQuoted(textAt(object, 'metadata', 'namespace'))} -f PREVIOUS_MANIFESTS`
      : undefined,
  );
};

/** The end of a refusal, for Events and HealingActions, which have no manual step. */
export const undoWhole = (step: ManualStep | undefined): string =>
  step === undefined
    ? 'deploy the whole previous version'
    : `${step.purpose.split(';')[0]}: \`${step.command}\``;
