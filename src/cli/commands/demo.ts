// SPDX-License-Identifier: Apache-2.0
import { SCENES, type Scene } from '../demo/scenes.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Answer, Subcommand } from '../subcommand.ts';
import { RECORDING_OPTIONS, wantsConsole } from '../ui/options.ts';

const NAMES = SCENES.map(({ name }) => name);

const LABEL =
  "This is a replay: bundled data runs through the operator's own code on a virtual clock. No cluster is contacted, and nothing is changed.";

/** Shows what the operator does, without a cluster. */
export const demo: Subcommand = {
  name: 'demo',
  args: '[name]',
  summary: 'Replay a leak, a bad release, a cascade and a surge, without a cluster',
  examples: [
    ['Run all scenarios', 'demo'],
    [`Run one of ${NAMES.join(', ')}`, 'demo cascade'],
    ['Undo a bad deploy in the web console, on a modelled cluster', 'demo --ui'],
    ['Explore the recordings in the web console', 'demo all --ui'],
    ['Also list the checks that a replay cannot run', 'demo leak -o wide'],
  ],
  more: LABEL,
  options: RECORDING_OPTIONS,
  run: async (asked) => {
    const [name] = asked.args;
    const scenes = SCENES.filter((each) => [undefined, 'all', each.name].includes(name));
    if (scenes.length === 0) {
      throw new Failure(EXIT.usage, `unknown demo ${name}: choose one of ${NAMES.join(', ')}`);
    }
    // Loaded only here: they are most of the operator.
    if (name === undefined && wantsConsole(asked))
      return (await import('../demo/modelled.ts')).openModelledCluster(asked);
    const { openScenes, playScene } = await import('../demo/play.ts');
    if (wantsConsole(asked)) return openScenes(scenes, asked);
    const played: (readonly [Scene, Answer])[] = [];
    for (const scene of scenes) played.push([scene, await playScene(scene, asked)]);
    return {
      data: {
        replay: true,
        scenes: played.map(([{ name, story, command }, { data }]) => ({
          name,
          story,
          command,
          result: data,
        })),
      },
      print: (page, isWide) => {
        page.beside(0, [], { warn: LABEL });
        for (const [{ title, story }, { print }] of played) {
          page.line();
          page.line({ strong: `== ${title} ==` });
          page.beside(0, [], story);
          page.line();
          print(page, isWide);
        }
        page.line();
        page.beside(
          0,
          [],
          `With your own data: \`${asked.program} backtest --help\` and \`${asked.program} simulate --help\`.`,
        );
      },
    };
  },
  complete: async ({ args }) => (args.length === 0 ? NAMES : []),
};
