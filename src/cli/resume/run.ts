// SPDX-License-Identifier: Apache-2.0
import { holders } from '../../console/views/policy-state.ts';
import { EXIT } from '../exit.ts';
import { findHeld, foreignHolders, otherHolds, removeHolders } from '../hold.ts';
import type { Subcommand } from '../subcommand.ts';

export const runResume: Subcommand['run'] = async (asked) => {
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
};
