// SPDX-License-Identifier: Apache-2.0
import type { Module } from '../core/module.ts';
import { memoryLeak } from './detector.ts';

/** Detects memory leaks in the samples that `windows` keeps. */
export const leaks: Module = { detectors: [memoryLeak] };
