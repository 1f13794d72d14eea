// SPDX-License-Identifier: Apache-2.0
import type { Module } from '../core/module.ts';
import { volumeFilling } from './detector.ts';

/** Predicts when a volume will be full. */
export const volumes: Module = { detectors: [volumeFilling] };
