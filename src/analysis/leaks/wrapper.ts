// SPDX-License-Identifier: Apache-2.0
import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BoundDetector } from '../core/detector.ts';

export const keyOf = ({ pod, container }: ContainerFacts['ref']): string =>
  containerKey(pod.uid, container);

/** A step that changes the results of an analysis, and shares its windows and its saved state. */
export abstract class Wrapper {
  readonly resolutionMs: number;
  readonly windowBuckets: number;
  readonly furtherWindows?: readonly WindowSpec[];
  readonly analysisIntervalMs: number;
  protected readonly analysis: BoundDetector;

  constructor(analysis: BoundDetector) {
    this.resolutionMs = analysis.resolutionMs;
    this.windowBuckets = analysis.windowBuckets;
    if (analysis.furtherWindows !== undefined) this.furtherWindows = analysis.furtherWindows;
    this.analysisIntervalMs = analysis.analysisIntervalMs;
    this.analysis = analysis;
  }

  save(): unknown {
    return this.analysis.save?.();
  }

  restore(saved: unknown): void {
    this.analysis.restore?.(saved);
  }
}
