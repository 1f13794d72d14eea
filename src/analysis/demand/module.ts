// SPDX-License-Identifier: Apache-2.0
import type { Module } from '../core/module.ts';
import { readDemand } from './read-demand.ts';

/** Tells the autoscaler how much is demanded of a workload. */
export const demand: Module = {
  start: (use) => ({
    queries: { demand: (query) => ({ kind: query.kind, figure: readDemand(use, query) }) },
  }),
};
