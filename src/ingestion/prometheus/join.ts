// SPDX-License-Identifier: Apache-2.0
/** Adds the pod to series that lack it. In PromQL, a join within each cluster would exceed VictoriaMetrics' query length. */
import { APART, FOREIGN, INFO, PART } from './promql.ts';
import type { Row } from './query-api.ts';
import type { Source } from './source.ts';

const keyBy =
  (names: readonly string[]) =>
  ({ labels }: Row): string =>
    JSON.stringify(names.map((name) => labels[name] ?? ''));

const clusterOf = keyBy(APART);

/** The two exporters may differ in their labels, so a pod without a match takes the series that no pod has, if it is one. */
const joinObject = (rows: readonly Row[]): Row[] => {
  const pods = rows.filter(({ labels }) => labels[PART] === INFO);
  const values = Map.groupBy(
    rows.filter(({ labels }) => labels[PART] !== INFO),
    clusterOf,
  );
  const taken = new Set(pods.map(clusterOf));
  const [spare, other] = [...values].filter(([cluster]) => !taken.has(cluster));
  return pods.flatMap((pod) => {
    const own = values.get(clusterOf(pod)) ?? (other === undefined ? spare?.[1] : undefined) ?? [];
    return own.map(({ labels, value }) => ({
      labels: { ...pod.labels, [PART]: labels[PART] ?? '' },
      value,
    }));
  });
};

/** Returns the rows of one time, joined with those of the source's info metric if it has one. */
export const joined = (source: Source, rows: readonly Row[]): readonly Row[] => {
  if (!('join' in source) || source.join === undefined) return rows;
  const isForeign = ({ labels }: Row): boolean => labels[PART] === FOREIGN;
  const objects = Map.groupBy(
    rows.filter((row) => !isForeign(row)),
    keyBy(source.join.on),
  );
  return [...rows.filter(isForeign), ...[...objects.values()].flatMap(joinObject)];
};
