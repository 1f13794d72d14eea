// SPDX-License-Identifier: Apache-2.0
import type { Module } from '../core/module.ts';
import { rolloutRegression } from './regression/detector.ts';
import { Releases } from './releases.ts';

/** Compares a release with the previous one, as a trigger and for the verdicts that gates wait for. */
export const releases: Module = {
  detectors: [rolloutRegression],
  start: (use) => {
    const store = new Releases();
    return { queries: { releases: (query) => store.compare(use, query) } };
  },
};
