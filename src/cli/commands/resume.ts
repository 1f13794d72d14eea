// SPDX-License-Identifier: Apache-2.0
import { EXIT } from '../exit.ts';
import { findHeld, foreignHolders, holders, otherHolds, removeHolders } from '../hold.ts';
import { DEFAULT_PLACE } from '../operator-pages.ts';
import type { Subcommand } from '../subcommand.ts';

/** Lets Homeostat go on. */
export const resume: Subcommand = {
  name: 'resume',
  args: '[what] [name]',
  summary: 'End a pause, whoever asked for it',
  examples: [
    ['Go on with everything', 'resume -A'],
    ['Go on in one namespace', 'resume namespace/shop'],
    ['Go on with one policy', 'resume policy/web-leak -n shop'],
  ],
  options: [
    ['--force', 'also end entries of a policy that a file or another tool wrote'],
    ['--operator <namespace>', `namespace of the operator, for -A (default: ${DEFAULT_PLACE})`],
  ],
  run: async (asked) => {
    const cluster = await asked.cluster();
    const held = await findHeld(cluster, asked);
    const kept = asked.options['force'] === true ? [] : foreignHolders(held);
    const entries = holders(held).filter((each) => !kept.includes(each));
    if (entries.length > 0) await removeHolders(cluster, held, entries);
    const others = [
      ...kept.map(
        (each) =>
          `\`spec.pauseRequests\` holds ${each}: take it out where it was written, or add --force`,
      ),
      ...(await otherHolds(cluster, held, asked)),
    ];
    const nothing = kept.length === 0 ? 'Nobody had paused it' : 'No pause was ended';
    return {
      data: { resumed: held.text, ended: entries, stillHeld: others },
      code: others.length > 0 ? EXIT.finding : EXIT.fine,
      print: (page) => {
        const ended =
          entries.length === 0 ? nothing : `Ended was the pause of ${entries.join('; ')}`;
        page.line(`${others.length === 0 ? 'Goes on' : 'Still held'}: ${held.text}. ${ended}`);
        for (const each of others) page.line('  ', { warn: each });
      },
    };
  },
};
