// SPDX-License-Identifier: Apache-2.0
import { holders } from '../../console/views/policy-state.ts';
import { addHolder, applyWarning, entryOf, findHeld } from '../hold.ts';
import { objectSaid } from '../said.ts';
import type { Subcommand } from '../subcommand.ts';

export const runPause: Subcommand['run'] = async (asked) => {
  const cluster = await asked.cluster();
  const held = await findHeld(cluster, asked);
  const entry = await entryOf(cluster, asked);
  await addHolder(cluster, held, entry);
  const warning = applyWarning(held);
  const what = asked.allNamespaces ? '-A' : objectSaid(asked.args);
  const where = held.type.namespaced ? ` -n ${cluster.namespace}` : '';
  return {
    data: { paused: held.text, by: [...new Set([...holders(held), entry])], warning },
    brief: `Paused: ${held.text}. ${warning}`.trim(),
    print: (page) => {
      page.line(`Paused: ${held.text}. To resume: ${asked.program} resume ${what}${where}`);
      if (warning !== '') page.line('  ', { warn: warning });
    },
  };
};
