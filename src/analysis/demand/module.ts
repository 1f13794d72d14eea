// SPDX-License-Identifier: Apache-2.0
import type { Module } from '../core/module.ts';
import { readDemand } from './read-demand.ts';

/** Reports the demand on a workload to the autoscaler. */
export const demand: Module = {
  start: (use) => ({
    queries: { demand: (query) => ({ kind: query.kind, figure: readDemand(use, query) }) },
  }),
};
