// SPDX-License-Identifier: Apache-2.0
/** A thread that answers each episode with its summary. */
import { parentPort } from 'node:worker_threads';
import type { Episode } from './episode.ts';
import { examine } from './examine.ts';
import type { RuleEpisode } from './rules/draw.ts';
import { ruleSummaryOf } from './rules/oracles.ts';
import { playRules } from './rules/play.ts';
import { summaryOf } from './tally.ts';

parentPort?.on('message', (episode: Episode | RuleEpisode) => {
  const played =
    'ladder' in episode ? playRules(episode).then(ruleSummaryOf) : examine(episode).then(summaryOf);
  void played.then(
    (summary) => parentPort?.postMessage(summary),
    (cause: unknown) => {
      throw new Error(`seed ${episode.seed} could not be played`, { cause });
    },
  );
});
