// SPDX-License-Identifier: Apache-2.0
import type { Module } from '../core/module.ts';
import { WorkloadStore } from './workload-store.ts';

/** Follows the rollouts of workloads and what happens to their pods. */
export const workloads: Module = {
  start: () => {
    const store = new WorkloadStore();
    return {
      stores: [store],
      objects: (pods) => store.apply(pods),
      expire: (nowMs) => store.expire(nowMs),
    };
  },
};
