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

const inVolume = (volume: unknown): readonly unknown[] => [
  volume,
  ...listAt(volume, 'projected', 'sources'),
];

/** It runs for every update of every pod, so a plain variable must cost next to nothing. */
const rowsOf = (container: unknown, volumes: readonly unknown[]): readonly Row[] => {
  const rows: Row[] = [];
  const add = (holder: unknown, ofMap: string, ofSecret: string, isUpdated = false): void => {
    const map = at(holder, ofMap);
    const source = map ?? at(holder, ofSecret);
    const name = source === undefined ? '' : textAt(source, 'name') || textAt(source, 'secretName');
    if (name === '' || name === IN_EVERY_POD) return;
    const keys = [source, ...listAt(source, 'items')]
      .map((each) => textAt(each, 'key'))
      .filter(Boolean);
    rows.push([map ? 'ConfigMap' : 'Secret', name, textAt(container, 'name'), isUpdated, ...keys]);
  };
  for (const each of listAt(container, 'env')) {
    const from = at(each, 'valueFrom');
    if (from !== undefined) add(from, 'configMapKeyRef', 'secretKeyRef');
  }
  for (const each of listAt(container, 'envFrom')) add(each, 'configMapRef', 'secretRef');
  for (const mount of listAt(container, 'volumeMounts')) {
    const name = at(mount, 'name');
    const isUpdated = textAt(mount, 'subPath') + textAt(mount, 'subPathExpr') === '';
    for (const each of inVolume(volumes.find((volume) => at(volume, 'name') === name)))
      add(each, 'configMap', 'secret', isUpdated);
  }
  return rows;
};

const summaryOf = (pod: unknown): string => {
  const spec = at(pod, 'spec');
  const containers = [...listAt(spec, 'containers'), ...listAt(spec, 'initContainers')];
  const rows = containers.flatMap((each) => rowsOf(each, listAt(spec, 'volumes')));
  if (rows.length === 0) return '';
  const merged = [...Map.groupBy(rows, (row) => row.slice(0, 4).join()).values()].map((same) => {
    const keys = same.flatMap((row) => row.slice(4));
    const isAll = same.some(({ length }) => length === 4) || keys.length > MAX.keys;
    return same[0]?.slice(0, 4).concat(isAll ? [] : keys);
  });
  return JSON.stringify(merged.slice(0, MAX.uses));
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

/** The values that a container is given in its own spec. */
export const settingsOf = (container: unknown): readonly unknown[] => [
  ...listAt(container, 'command'),
  ...listAt(container, 'args'),
  ...listAt(container, 'env').map((each) => textAt(each, 'value')),
];
