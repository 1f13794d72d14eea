// SPDX-License-Identifier: Apache-2.0

import type { OverviewView } from './model/overview.ts';
import type { Reader } from './reader.ts';
import { mapPart, missingIn } from './views/parts.ts';
import { podTotalsOf } from './views/pods.ts';
import { errorRatiosIn } from './views/service-map.ts';

/** Each costs a list of its pods. The rows are sorted worst first, so those of the first namespaces matter most. */
const MAX_NAMESPACES = 10;

const TOO_MANY = {
  what: 'the pods of some workloads',
  reason: 'NotRecorded',
  message: `Pods are read in ${MAX_NAMESPACES} namespaces at most. Search by name, or select a namespace.`,
  command: null,
} as const;

/** Adds Ready pods, restarts, errors and versions to the list of workloads. */
export const withHealth = async (view: OverviewView, reader: Reader): Promise<OverviewView> => {
  const namespaces = [...new Set(view.workloads.value?.rows.map(({ namespace }) => namespace))];
  const [graph, pods] = await Promise.all([
    reader.graph(),
    Promise.all(namespaces.slice(0, MAX_NAMESPACES).map((each) => reader.podTotals?.(each))),
  ]);
  const errorRatioOf = graph.value && errorRatiosIn(graph.value);
  return {
    ...view,
    missing: [
      ...view.missing,
      ...missingIn(...pods.flatMap((each) => each ?? [])).slice(0, 1),
      ...(namespaces.length > MAX_NAMESPACES ? [TOO_MANY] : []),
    ],
    workloads: mapPart(view.workloads, ({ rows, omitted }) => ({
      omitted,
      rows: rows.map((row) => {
        const totals = pods[namespaces.indexOf(row.namespace)]?.value;
        return {
          ...row,
          podTotals: totals ? podTotalsOf(row, totals) : null,
          errorRatio: errorRatioOf?.(row) ?? null,
        };
      }),
    })),
  };
};
