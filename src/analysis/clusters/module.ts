// SPDX-License-Identifier: Apache-2.0

import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { ClusterFilter } from './cluster-filter.ts';

/** Keeps the telemetry of other clusters out. */
export const clusters: Module = {
  start: (use) => {
    const filter = new ClusterFilter(use(PodDirectory));
    return { stores: [filter], admit: (batch, nowMs) => filter.admit(batch, nowMs) };
  },
};
