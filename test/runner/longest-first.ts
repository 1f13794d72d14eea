// SPDX-License-Identifier: Apache-2.0
import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { expectedSeconds } from './durations.ts';

/** Starts the longest files of each group first: one that starts last leaves a core idle. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const secondsOf = ({ moduleId }: TestSpecification): number =>
      expectedSeconds(relative(this.ctx.config.root, moduleId));
    const groupOf = ({ project }: TestSpecification): number => project.config.sequence.groupOrder;
    const sorted = files.toSorted(
      (a, b) =>
        groupOf(a) - groupOf(b) ||
        secondsOf(b) - secondsOf(a) ||
        a.moduleId.localeCompare(b.moduleId),
    );
    // Vitest keeps a shared worker, and so its modules and its control plane, only if the next file is of its project.
    const batches = Map.groupBy(sorted, (file) =>
      file.project.config.isolate ? file : file.project,
    );
    return [...batches.values()].flat();
  }
}
