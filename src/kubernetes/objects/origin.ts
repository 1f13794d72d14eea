// SPDX-License-Identifier: Apache-2.0
/** Reads what deploys an object. Whoever may edit the object can forge that, so it only groups and names changes. */
import type { Origin } from '../../base/domain/diagnosis/change.ts';
import { listAt, textAt, textsAt } from './raw-json.ts';
import { GIT_MANAGERS } from './replica-owner.ts';

/** Where Argo CD usually runs. */
export const ARGOCD = 'argocd';

/** The names end up in commands. */
const NAME = /^[a-z\d][a-z\d.-]{0,252}$/;

type Texts = Readonly<Record<string, string>>;

const namesOf = (kind: Origin['kind'], labels: Texts, annotations: Texts) => {
  if (kind === 'Application') {
    const id =
      annotations['argocd.argoproj.io/tracking-id']?.split(':')[0] ??
      labels['argocd.argoproj.io/instance'] ??
      labels['app.kubernetes.io/instance'];
    return [...(id ?? '').split('_').toReversed(), ARGOCD];
  }
  return ['name', 'namespace'].map((each) =>
    kind === 'Helm'
      ? annotations[`meta.helm.sh/release-${each}`]
      : labels[`${kind === 'HelmRelease' ? 'helm' : 'kustomize'}.toolkit.fluxcd.io/${each}`],
  );
};

/** The kind of origin that a field manager writes for. */
export const originKindOf = (manager: string): Origin['kind'] | undefined => {
  const [tool, isHelm] = [GIT_MANAGERS.get(manager), /helm/i.test(manager)];
  if (tool === undefined) return isHelm ? 'Helm' : undefined;
  if (tool === 'Flux') return isHelm ? 'HelmRelease' : 'Kustomization';
  return tool === 'Argo CD' ? 'Application' : undefined;
};

/** The manager decides, because labels outlast a change of tools. By default it is the tool that wrote last. */
export const originOf = (raw: unknown, manager?: string): Origin | undefined => {
  const managers =
    manager === undefined
      ? listAt(raw, 'metadata', 'managedFields')
          .toSorted((a, b) => Date.parse(textAt(b, 'time')) - Date.parse(textAt(a, 'time')) || 0)
          .map((each) => textAt(each, 'manager'))
      : [manager];
  const [kind] = managers.flatMap((each) => originKindOf(each) ?? []);
  if (kind === undefined) return undefined;
  const labels = textsAt(raw, 'metadata', 'labels');
  const [name = '', namespace = ''] = namesOf(
    kind,
    labels,
    textsAt(raw, 'metadata', 'annotations'),
  );
  const chart = labels['helm.sh/chart'] ?? labels['chart'];
  return NAME.test(name) && NAME.test(namespace)
    ? { kind, namespace, name, ...(chart && { chart }) }
    : undefined;
};

/** The Application that an object names, as `argocd` takes it. It may be in another cluster. */
export const argoNameOf = (raw: unknown): string | undefined => {
  const { kind, namespace, name } = originOf(raw) ?? {};
  if (kind !== 'Application') return undefined;
  return namespace === ARGOCD ? name : `${namespace}/${name}`;
};
