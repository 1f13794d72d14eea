// SPDX-License-Identifier: Apache-2.0
/** The objects without which the pods of a template cannot start. */
import { at, listAt, textAt } from './raw-json.ts';

/** An object that a pod needs. */
export interface Reference {
  readonly kind: string;
  readonly name: string;
  /** Of a ConfigMap or Secret: an entry that it must have. */
  readonly key?: string;
}

/** Kubernetes keeps these in every namespace, or in every cluster. */
const BUILT_IN: ReadonlySet<string> = new Set([
  'ConfigMap/kube-root-ca.crt',
  'ServiceAccount/default',
  'PriorityClass/system-cluster-critical',
  'PriorityClass/system-node-critical',
]);

const required = (kind: string, source: unknown, keys: readonly string[] = []): Reference[] => {
  const name = textAt(source, 'name') || textAt(source, 'secretName');
  if (at(source, 'optional') === true) return [];
  return [{ kind, name }, ...keys.filter((key) => key !== '').map((key) => ({ kind, name, key }))];
};

const ofVariables = (container: unknown): readonly Reference[] => [
  ...listAt(container, 'envFrom').flatMap((each) => [
    ...required('ConfigMap', at(each, 'configMapRef')),
    ...required('Secret', at(each, 'secretRef')),
  ]),
  ...listAt(container, 'env').flatMap((each) => {
    const [map, secret] = ['configMapKeyRef', 'secretKeyRef'].map((field) =>
      at(each, 'valueFrom', field),
    );
    return [
      ...required('ConfigMap', map, [textAt(map, 'key')]),
      ...required('Secret', secret, [textAt(secret, 'key')]),
    ];
  }),
];

/** @param subPaths mounted files of it; the kubelet mounts an empty directory where such a key is missing */
const ofFiles = (source: unknown, subPaths: readonly string[]): readonly Reference[] =>
  Object.entries({ configMap: 'ConfigMap', secret: 'Secret' }).flatMap(([field, kind]) => {
    const keys = listAt(source, field, 'items').map((each) => textAt(each, 'key'));
    return required(kind, at(source, field), keys.length > 0 ? keys : subPaths);
  });

const ofVolume = (volume: unknown, mounts: readonly unknown[]): readonly Reference[] => {
  const subPaths = mounts
    .filter((mount) => textAt(mount, 'name') === textAt(volume, 'name'))
    .map((mount) => textAt(mount, 'subPath'));
  // Storage drivers name their credentials in one of three ways.
  const credentials = Object.values(volume ?? {}).flatMap((source) => [
    at(source, 'secretRef'),
    at(source, 'nodePublishSecretRef'),
  ]);
  return [
    ...ofFiles(volume, subPaths),
    ...listAt(volume, 'projected', 'sources').flatMap((source) => ofFiles(source, [])),
    { kind: 'PersistentVolumeClaim', name: textAt(volume, 'persistentVolumeClaim', 'claimName') },
    ...[...credentials, at(volume, 'azureFile')].flatMap((each) => required('Secret', each)),
  ];
};

/** Returns a text that is equal for equal references. */
export const referenceKey = ({ kind, name, key }: Reference): string =>
  [kind, name, key].filter((part) => part !== undefined).join('/');

/** Lists each once; an object comes before its keys. Optional references are left out. */
export const referencesOf = (template: unknown): readonly Reference[] => {
  const spec = at(template, 'spec');
  const containers = [...listAt(spec, 'initContainers'), ...listAt(spec, 'containers')];
  const mounts = containers.flatMap((each) => listAt(each, 'volumeMounts'));
  const all: readonly Reference[] = [
    ...containers.flatMap(ofVariables),
    ...listAt(spec, 'volumes').flatMap((volume) => ofVolume(volume, mounts)),
    ...listAt(spec, 'imagePullSecrets').flatMap((each) => required('Secret', each)),
    {
      kind: 'ServiceAccount',
      name: textAt(spec, 'serviceAccountName') || textAt(spec, 'serviceAccount'),
    },
    { kind: 'PriorityClass', name: textAt(spec, 'priorityClassName') },
    { kind: 'RuntimeClass', name: textAt(spec, 'runtimeClassName') },
    ...listAt(spec, 'resourceClaims').flatMap((each) => [
      { kind: 'ResourceClaim', name: textAt(each, 'resourceClaimName') },
      { kind: 'ResourceClaimTemplate', name: textAt(each, 'resourceClaimTemplateName') },
    ]),
  ];
  const named = all.filter(({ kind, name }) => name !== '' && !BUILT_IN.has(`${kind}/${name}`));
  return [...new Map(named.map((each) => [referenceKey(each), each])).values()];
};
