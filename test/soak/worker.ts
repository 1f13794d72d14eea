// SPDX-License-Identifier: Apache-2.0
/** A thread that answers each episode with its summary. */
import { parentPort } from 'node:worker_threads';
import type { Episode } from './episode.ts';
import { examine } from './examine.ts';
import { summaryOf } from './tally.ts';

parentPort?.on('message', (episode: Episode) => {
  void examine(episode).then(
    (run) => parentPort?.postMessage(summaryOf(run)),
    (cause: unknown) => {
      throw new Error(`seed ${episode.seed} could not be played`, { cause });
    },
  );
});
