// SPDX-License-Identifier: Apache-2.0
import { relative } from 'node:path';
import type { Reporter, TestModule, TestSpecification } from 'vitest/node';
import { inMinutes } from '../rig/toolchain/progress.ts';
import { IS_BACKGROUND } from './background.ts';
import { expectedSeconds } from './durations.ts';

const INTERVAL_MS = IS_BACKGROUND ? 120_000 : 20_000;

const secondsOf = (files: readonly string[]): number =>
  files.reduce((sum, file) => sum + expectedSeconds(file), 0);

/** Prints one line at intervals: how far the run is, and which file has been running the longest. */
export class ProgressReporter implements Reporter {
  readonly #running = new Set<string>();
  #ended: TestModule[] = [];
  #timer: NodeJS.Timeout | undefined;

  onTestRunStart(files: readonly TestSpecification[]): void {
    const startedMs = performance.now();
    const total = secondsOf(files.map((file) => relative(file.project.config.root, file.moduleId)));
    this.#ended = [];
    this.#timer = setInterval(() => {
      const done = secondsOf(this.#ended.map((module) => module.relativeModuleId));
      const failed = this.#ended.filter((module) => !module.ok()).length;
      const [oldest] = this.#running;
      const columns = [
        inMinutes((performance.now() - startedMs) / 1000).padStart(11),
        `${Math.floor((100 * done) / total)} %`.padStart(5),
        `${this.#ended.length} of ${files.length} files${failed > 0 ? ` (${failed} failed)` : ''}`,
        ...(oldest === undefined ? [] : [`running ${oldest}`]),
      ];
      process.stdout.write(`${columns.join('  ')}\n`);
    }, INTERVAL_MS).unref();
  }

  onTestModuleQueued(module: TestModule): void {
    this.#running.add(module.relativeModuleId);
  }

  onTestModuleEnd(module: TestModule): void {
    this.#running.delete(module.relativeModuleId);
    this.#ended.push(module);
  }

  onTestRunEnd(): void {
    clearInterval(this.#timer);
  }
}
