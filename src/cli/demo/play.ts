// SPDX-License-Identifier: Apache-2.0
/** Plays a scene of the demo with the code of `backtest` or `simulate`, which read files: so it unpacks its own first. */
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { backtest } from '../../offline/backtest/backtest.ts';
import { simulate } from '../../offline/simulate/autoscale.ts';
import { questionOf } from '../backtest/question.ts';
import { printReport, printTimeline } from '../backtest/report.ts';
import { EXIT, Failure } from '../exit.ts';
import { printScores } from '../simulate/scores.ts';
import { settingsOf } from '../simulate/settings.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { consoleOptionsOf } from '../ui/options.ts';
import { type Replayed, replayForConsole, serveRecordings } from '../ui/recording.ts';
import { bundledFile } from './bundled-files.ts';
import { filesOf, type Scene } from './scenes.ts';

const PLAYERS: Readonly<Record<Scene['command'], (asked: Asked, scene: Scene) => Promise<Answer>>> =
  {
    backtest: async (asked) => {
      const data = await backtest(await questionOf(asked));
      return {
        data,
        print: (page, isWide) => (isWide ? printReport : printTimeline)(page, data),
      };
    },
    simulate: async (asked, { files }) => {
      const settings = await settingsOf(asked);
      const { contestants } = simulate({
        file: await bundledFile(String(files['trace'])),
        ...settings,
      });
      return {
        data: { settings, contestants },
        print: (page) => printScores(page, settings, contestants),
      };
    },
  };

/** Leaves no file behind. @throws Failure when there is no folder for temporary files */
const unpacked = async <T>(
  scene: Scene,
  asked: Asked,
  play: (asked: Asked, scene: Scene) => Promise<T>,
): Promise<T> => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-demo-')).catch((error: Error) => {
    const remedy = 'set TMPDIR to a writable directory';
    throw new Failure(EXIT.usage, `the recordings cannot be unpacked: ${error.message}; ${remedy}`);
  });
  try {
    for (const path of filesOf(scene)) {
      await mkdir(dirname(join(folder, path)), { recursive: true });
      await writeFile(join(folder, path), await bundledFile(path));
    }
    const options = Object.entries(scene.files).map(([name, paths]) => [
      name,
      typeof paths === 'string' ? join(folder, paths) : paths.map((path) => join(folder, path)),
    ]);
    return await play(
      {
        ...asked,
        options: Object.fromEntries(options),
        namespace: undefined,
        progress: () => asked.progress(`replaying ${scene.name}`),
      },
      scene,
    );
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
};

/** Plays a scene for the terminal. @throws Failure */
export const playScene = (scene: Scene, asked: Asked): Promise<Answer> =>
  unpacked(scene, asked, PLAYERS[scene.command]);

/** Replays the scenes that are recordings, and serves the console on them. @throws Failure */
export const openScenes = async (scenes: readonly Scene[], asked: Asked): Promise<Answer> => {
  const options = consoleOptionsOf(asked);
  const replayed: Replayed[] = [];
  for (const scene of scenes.filter(({ command }) => command === 'backtest')) {
    const names = { name: scene.name, title: scene.title, description: scene.story };
    replayed.push(
      await unpacked(scene, asked, async (own) => replayForConsole(await questionOf(own), names)),
    );
  }
  if (replayed.length === 0)
    throw new Failure(
      EXIT.usage,
      `${asked.args[0]} is a simulation, not a recording: run it without --ui`,
    );
  return serveRecordings(replayed, asked.program, options);
};
