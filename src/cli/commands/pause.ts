// SPDX-License-Identifier: Apache-2.0
import { addHolder, applyWarning, entryOf, findHeld, holders } from '../hold.ts';
import { DEFAULT_PLACE } from '../operator-pages.ts';
import { objectSaid } from '../said.ts';
import type { Subcommand } from '../subcommand.ts';

/** Holds Homeostat back. */
export const pause: Subcommand = {
  name: 'pause',
  args: '[what] [name]',
  summary: 'Do nothing more for a policy, in a namespace, or at all',
  examples: [
    ['Stop everything, now', 'pause -A --reason "network maintenance"'],
    ['Leave one namespace alone', 'pause namespace/shop'],
    ['Hold one policy back', 'pause policy/web-leak -n shop'],
  ],
  more: 'Nothing new is begun; `resume` ends it. It is written on the objects themselves, so it also works while the operator is away.',
  options: [
    ['--reason <text>', 'why, for people'],
    ['--operator <namespace>', `namespace of the operator, for -A (default: ${DEFAULT_PLACE})`],
  ],
  run: async (asked) => {
    const cluster = await asked.cluster();
    const held = await findHeld(cluster, asked);
    const entry = await entryOf(cluster, asked);
    await addHolder(cluster, held, entry);
    const warning = applyWarning(held);
    const what = asked.allNamespaces ? '-A' : objectSaid(asked.args);
    const where = held.type.namespaced ? ` -n ${cluster.namespace}` : '';
    return {
      data: { paused: held.text, by: [...new Set([...holders(held), entry])], warning },
      print: (page) => {
        page.line(`Paused: ${held.text}. To go on: ${asked.program} resume ${what}${where}`);
        if (warning !== '') page.line('  ', { warn: warning });
      },
    };
  },
};
