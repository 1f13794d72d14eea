// SPDX-License-Identifier: Apache-2.0
/** Which ConfigMaps and Secrets a pod reads, and how. */
import { at, listAt, textAt } from './raw-json.ts';

const IN_EVERY_POD = 'kube-root-ca.crt';
const MAX = { uses: 32, keys: 8 } as const;

export interface ConfigurationUse {
  readonly kind: 'ConfigMap' | 'Secret';
  readonly name: string;
  readonly container: string;
  /** The kubelet keeps a mounted folder up to date. Variables and a `subPath` are as they were when the container started. */
  readonly isUpdated: boolean;
  /** Empty: all. */
  readonly keys: readonly string[];
}

type Row = readonly [
  ConfigurationUse['kind'],
  name: string,
  container: string,
  isUpdated: boolean,
  ...keys: string[],
];

const KINDS = [
  ['ConfigMap', 'configMap'],
  ['Secret', 'secret'],
] as const;

const rowsOf = (pod: unknown, container: unknown): readonly Row[] =>
  KINDS.flatMap(([kind, field]) => {
    const row = (source: unknown, isUpdated: boolean, keys: readonly unknown[]): Row[] => {
      const name = textAt(source, 'name') || textAt(source, 'secretName');
      if (name === '' || name === IN_EVERY_POD) return [];
      return [
        [
          kind,
          name,
          textAt(container, 'name'),
          isUpdated,
          ...keys.map((each) => textAt(each, 'key')),
        ],
      ];
    };
    const files = listAt(container, 'volumeMounts').flatMap((mount) => {
      const volume = listAt(pod, 'spec', 'volumes').find(
        (each) => at(each, 'name') === at(mount, 'name'),
      );
      const isUpdated = textAt(mount, 'subPath') + textAt(mount, 'subPathExpr') === '';
      return [volume, ...listAt(volume, 'projected', 'sources')].flatMap((each) =>
        row(at(each, field), isUpdated, listAt(each, field, 'items')),
      );
    });
    return [
      ...listAt(container, 'env')
        .map((each) => at(each, 'valueFrom', `${field}KeyRef`))
        .flatMap((source) => row(source, false, [source])),
      ...listAt(container, 'envFrom').flatMap((each) => row(at(each, `${field}Ref`), false, [])),
      ...files,
    ];
  });

const summaryOf = (pod: unknown): string => {
  const rows = ['containers', 'initContainers']
    .flatMap((list) => listAt(pod, 'spec', list))
    .flatMap((container) => rowsOf(pod, container));
  const merged = [...Map.groupBy(rows, (row) => row.slice(0, 4).join()).values()].map((same) => {
    const keys = same.map((row) => row.slice(4));
    const isAll = keys.some(({ length }) => length === 0) || keys.flat().length > MAX.keys;
    return same[0]?.slice(0, 4).concat(isAll ? [] : keys.flat());
  });
  return merged.length === 0 ? '' : JSON.stringify(merged.slice(0, MAX.uses));
};

/** Summarizes a whole pod in a text that its replicas share, or returns the summary that a trimmed one carries. */
export const configurationOf = (pod: unknown): { readonly configuration?: string } => {
  const configuration = textAt(pod, 'configuration') || summaryOf(pod);
  return configuration === '' ? {} : { configuration };
};

/** Lists what some pods read. */
export const usesOf = (
  pods: readonly { readonly configuration?: string }[],
): readonly ConfigurationUse[] =>
  [...new Set(pods.map(({ configuration = '[]' }) => configuration))]
    .flatMap((summary) => JSON.parse(summary) as Row[])
    .map(([kind, name, container, isUpdated, ...keys]) => ({
      kind,
      name,
      container,
      isUpdated,
      keys,
    }));

/** Lists the names of the ConfigMaps that some pods read. */
export const configMapsOf = (pods: Parameters<typeof usesOf>[0]): readonly string[] => [
  ...new Set(usesOf(pods).flatMap(({ kind, name }) => (kind === 'ConfigMap' ? name : []))),
];
