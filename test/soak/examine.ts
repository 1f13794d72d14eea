// SPDX-License-Identifier: Apache-2.0
/** Runs an episode and asks the oracles, and makes a failing episode smaller. */
import { playUnattended } from './edge/edge.ts';
import { type Episode, PROXY, serviceOf, withoutService } from './episode.ts';
import { oraclesFor } from './oracles/index.ts';
import type { Check, Run } from './oracles/oracle.ts';
import { scheduleOf } from './oracles/schedule.ts';
import { type PlayOptions, play } from './play.ts';
import { otherMistakes } from './waivers/oracle.ts';

/** A check with the name of its oracle. */
export interface Finding extends Check {
  readonly oracle: string;
}

/** A run with what the oracles say of it. */
export interface Examined extends Run {
  readonly findings: readonly Finding[];
}

const withUnwaived = async (run: Run, options?: PlayOptions): Promise<Run> => {
  if (!run.episode.waive || otherMistakes(run).length === 0) return run;
  const episode = { ...run.episode, waive: [] };
  const played = await play(episode, options?.tamper && { tamper: options.tamper });
  return { ...run, unwaived: { ...run, episode, ...played } };
};

/** Plays an episode, and applies every oracle. */
export const examine = async (episode: Episode, options?: PlayOptions): Promise<Examined> => {
  const { forger } = episode;
  const neighbor = forger ? { shard: 'same' as const, noises: [], forger } : episode.neighbor;
  const played = {
    episode,
    schedule: await scheduleOf(episode),
    ...(await play(episode, options)),
    ...(episode.edge &&
      !episode.waive &&
      !forger &&
      !episode.mix && { unattended: await playUnattended(episode) }),
    ...(neighbor && {
      beside: await play(episode, { neighbor, ...(options?.tamper && { tamper: options.tamper }) }),
    }),
  };
  const run = await withUnwaived(played, options);
  const findings = oraclesFor(episode).flatMap((oracle) =>
    oracle.check(run).map((check) => ({ ...check, oracle: oracle.name })),
  );
  return { ...run, findings };
};

/** The checks that failed. */
export const failuresOf = ({ findings }: Pick<Examined, 'findings'>): readonly Finding[] =>
  findings.filter(({ result }) => result === 'failed');

/** Behind a shared ingress, no request goes to a database directly. */
const isNeeded = (episode: Episode, name: string): boolean =>
  episode.events.some(({ service }) => service === name) ||
  (episode.edge !== undefined && (name === PROXY || serviceOf(episode, name).calls.length > 0));

/** Drops events, then services, then the end, while the same oracle fails about the same thing. */
export const shrink = async (
  episode: Episode,
  failure: Finding,
  options?: PlayOptions,
): Promise<Episode> => {
  let smallest = episode;
  const attempt = async (smaller: Episode): Promise<void> => {
    const failures = failuresOf(await examine(smaller, options));
    if (failures.some(({ oracle, about }) => oracle === failure.oracle && about === failure.about))
      smallest = smaller;
  };
  for (const event of episode.events.toReversed())
    await attempt({ ...smallest, events: smallest.events.filter((each) => each !== event) });
  for (const { name } of episode.services.toReversed())
    if (smallest.services.length > 1 && !isNeeded(smallest, name))
      await attempt(withoutService(smallest, name));
  const seconds = Math.max(0, ...smallest.events.map(({ atS, forS }) => atS + forS)) + 120;
  if (seconds < smallest.seconds) await attempt({ ...smallest, seconds });
  return smallest;
};
