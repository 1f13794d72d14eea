// SPDX-License-Identifier: Apache-2.0
import type { WindowSpec } from '../../../src/analysis/core/bucket-frame.ts';
import { AnalysisEngine, type EngineOptions } from '../../../src/analysis/engine.ts';
import { MetricView } from '../../../src/analysis/metrics/metric-view.ts';
import { RequestLedger } from '../../../src/analysis/requests/ledger.ts';
import { LiveView } from '../../../src/analysis/windows/live-view.ts';
import { WindowStore } from '../../../src/analysis/windows/window-store.ts';

/** An engine without detectors, for tests that read its stores. */
export class TestEngine extends AnalysisEngine {
  readonly windows = this.use(WindowStore);
  readonly metrics = this.use(MetricView);
  readonly requests = this.use(RequestLedger);

  constructor(options: Partial<EngineOptions> = {}) {
    super({ detectors: [], ...options });
  }

  view(
    refs: readonly { podUid: string; container: string }[],
    ...specs: readonly [WindowSpec, ...WindowSpec[]]
  ) {
    return new LiveView(specs, this.windows.sources(refs), this.use);
  }
}
