// SPDX-License-Identifier: Apache-2.0

import type { ContainerFacts, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { GaugeQuantity } from '../../base/domain/telemetry/telemetry.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { Use } from '../core/stores.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import type { ContainerWindow } from './container-window.ts';

/** A container's facts, and its window once telemetry has arrived. */
export interface ViewSource {
  readonly facts: ContainerFacts;
  readonly window: ContainerWindow | undefined;
  /** Why samples of the pod were dropped; undefined: none were. */
  readonly unused?: string | undefined;
}

export class LiveContainer implements ContainerView {
  readonly facts: ContainerFacts;
  readonly unused: string | undefined;
  readonly #window: ContainerWindow | undefined;
  readonly #spec: WindowSpec;

  constructor(source: ViewSource, spec: WindowSpec) {
    this.facts = source.facts;
    this.unused = source.unused;
    this.#window = source.window;
    this.#spec = spec;
  }

  gauge(quantity: GaugeQuantity): GaugeView | null {
    const live = this.#window?.gauge(quantity)?.view(this.#spec) ?? null;
    const view = live && (this.#window?.restored?.gauge(quantity, live, this.#spec) ?? live);
    const floodedMs = this.#window?.floodedMs ?? null;
    if (view === null || floodedMs === null) return view;
    return { ...view, contestedMs: Math.max(floodedMs, view.contestedMs ?? floodedMs) };
  }

  newest(quantity: GaugeQuantity): number | undefined {
    return this.#window?.gauge(quantity)?.newestValue;
  }

  requests(): ReturnType<ContainerView['requests']> {
    const ring = this.#window?.requests(this.#spec.resolutionMs);
    const live = ring?.series(this.#spec.windowBuckets) ?? null;
    return this.#window?.restored?.requests(live, this.#spec) ?? live;
  }
}

/**
 * A view of the live windows, which builds each series when it is read. Containers that the API server does not have
 * are left out. Containers without telemetry are included, with `null` gauges.
 */
export class LiveView implements DetectorView {
  readonly resolutionMs: number;
  readonly workload: WorkloadRef | undefined;
  readonly use: Use;
  readonly #specs: readonly WindowSpec[];
  readonly #sources: readonly ViewSource[];
  readonly #containers: readonly ContainerView[];

  /** @param specs all windows that the detector may read, starting with the one that this view shows */
  constructor(
    specs: readonly [WindowSpec, ...WindowSpec[]],
    sources: readonly ViewSource[],
    use: Use,
  ) {
    this.workload = sources[0]?.facts.ref.workload ?? undefined;
    this.use = use;
    const [spec] = specs;
    this.resolutionMs = spec.resolutionMs;
    this.#specs = specs;
    this.#sources = sources;
    this.#containers = sources.map((source) => new LiveContainer(source, spec));
  }

  at(resolutionMs: number): DetectorView {
    const spec = this.#specs.find((each) => each.resolutionMs === resolutionMs);
    if (spec === undefined) throw new Error(`no window of ${resolutionMs} ms was asked for`);
    return new LiveView(
      [spec, ...this.#specs.filter((each) => each !== spec)],
      this.#sources,
      this.use,
    );
  }

  containers(): readonly ContainerView[] {
    return this.#containers;
  }
}
