// SPDX-License-Identifier: Apache-2.0
import { holders } from '../../console/views/policy-state.ts';
import { EXIT } from '../exit.ts';
import { findHeld, foreignHolders, otherHolds, removeHolders } from '../hold.ts';
import { DEFAULT_PLACE } from '../operator-pages.ts';
import type { Subcommand } from '../subcommand.ts';

/** Lets Homeostat go on. */
export const resume: Subcommand = {
  name: 'resume',
  args: '[what] [name]',
  summary: 'End a pause, whoever requested it',
  examples: [
    ['Resume everything', 'resume -A'],
    ['Resume one namespace', 'resume namespace/shop'],
    ['Resume one policy', 'resume policy/web-leak -n shop'],
  ],
  options: [
    ['--force', "also remove a policy's pause requests that a manifest or another tool wrote"],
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
          `\`spec.pauseRequests\` contains ${each}: remove it where it was written, or add --force`,
      ),
      ...(await otherHolds(cluster, held, asked)),
    ];
    const nothing = kept.length === 0 ? 'It was not paused' : 'No pause was ended';
    return {
      data: { resumed: held.text, ended: entries, stillHeld: others },
      code: others.length > 0 ? EXIT.finding : EXIT.fine,
      print: (page) => {
        const ended = entries.length === 0 ? nothing : `Ended the pause by ${entries.join('; ')}`;
        page.line(`${others.length === 0 ? 'Resumed' : 'Still paused'}: ${held.text}. ${ended}`);
        for (const each of others) page.line('  ', { warn: each });
      },
    };
  },
};
