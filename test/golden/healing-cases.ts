// SPDX-License-Identifier: Apache-2.0
/**
 * Cases that record what the operator writes and sends in an episode of the soak. Each file in `episodes` is one case.
 * They are stored, so that a change of the soak's generator leaves them alone.
 */
import crypto from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { basename, join } from 'node:path';
import type { Episode } from '../soak/episode.ts';
import { play } from '../soak/play.ts';
import type { RuleEpisode } from '../soak/rules/draw.ts';
import { playRules } from '../soak/rules/play.ts';
import { recordingTo } from './healing.ts';
import type { Case } from './record.ts';

const EPISODES = join(import.meta.dirname, 'episodes');

/** `revert` draws a key for its digests, and both show in what it writes. */
export const withFixedKeys = async (run: () => Promise<unknown>): Promise<void> => {
  const { randomBytes } = crypto;
  Object.assign(crypto, { randomBytes: (size: number) => Buffer.alloc(size, 1) });
  syncBuiltinESMExports();
  try {
    await run();
  } finally {
    Object.assign(crypto, { randomBytes });
    syncBuiltinESMExports();
  }
};

export const episodeNamed = (name: string): Episode | RuleEpisode =>
  JSON.parse(readFileSync(join(EPISODES, `${name}.json`), 'utf8'));

export const episodeCase = (name: string, episode: Episode | RuleEpisode): Case => ({
  name: `heal-${name}`,
  everyS: 60,
  skipsEngine: true,
  play: (outputs) => {
    const connect = recordingTo(outputs);
    return withFixedKeys(() =>
      'ladder' in episode ? playRules(episode, connect) : play(episode, { connect }),
    );
  },
});

export const HEALING_CASES: readonly Case[] = readdirSync(EPISODES)
  .map((file) => basename(file, '.json'))
  .map((name) => episodeCase(name, episodeNamed(name)));
