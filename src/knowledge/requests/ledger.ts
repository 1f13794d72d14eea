// SPDX-License-Identifier: Apache-2.0
import type { ContainerFacts } from '../../domain/entity.ts';
import type { MetricPoint } from '../../domain/metrics.ts';
import type { SpanRows } from '../../domain/telemetry.ts';
import {
  kindOfPoint,
  kindOfSpan,
  type MeasuredRequests,
  type ProbedPod,
  type RequestKind,
} from './definition.ts';

interface Pods {
  containersOf(podUid: string): readonly ContainerFacts[];
}

/** The requests that pods serve. */
export class RequestLedger {
  readonly #pods: Pods;

  constructor(pods: Pods) {
    this.#pods = pods;
  }

  /** Returns what a span is. @param podUid its sender; `null`: no pod that the API server has */
  kindOfSpan(spans: SpanRows, row: number, podUid: string | null): RequestKind {
    return kindOfSpan(spans, row, this.#pod(podUid));
  }

  /** Returns what the requests of a point are, and how they ended; `none` for any other metric. */
  kindOfPoint(point: MetricPoint, podUid: string | null): MeasuredRequests {
    return kindOfPoint(point, this.#pod(podUid));
  }

  #pod(podUid: string | null): ProbedPod {
    return (podUid === null ? undefined : this.#pods.containersOf(podUid)[0]) ?? {};
  }
}
