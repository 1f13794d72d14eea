// SPDX-License-Identifier: Apache-2.0

import { factsOf } from '../../control/incidents/text/facts.ts';
import { EXIT, Failure } from '../exit.ts';
import { printIncident } from '../explain/page.ts';
import { completeIncident, readIncident } from '../explain/read-incident.ts';
import { KINDS } from '../kinds.ts';
import type { Subcommand } from '../subcommand.ts';

/** Shows an Incident with the chain from its cause to its victims. */
export const explain: Subcommand = {
  name: 'explain',
  args: '<incident> [name]',
  summary: "Show an incident's root cause, the affected services, and what to do",
  examples: [['Explain an incident', 'explain incident/stock-3f9a1c -n shop']],
  run: async (asked) => {
    const { cluster, name, incident } = await readIncident(asked, 'explain');
    const { namespace } = cluster;
    const { items, missing } = await cluster.list({ type: KINDS.actions, namespace });
    // Loaded only here: it needs the schemas of the kinds.
    const { PARSERS } = await import('../../console/views/objects.ts');
    const [parsed] = PARSERS.incidents(incident);
    if (parsed === undefined)
      throw new Failure(
        EXIT.finding,
        `incident ${name} was written by a newer version: run \`${asked.program} doctor\``,
      );
    const facts = factsOf(parsed, items.flatMap(PARSERS.actions));
    const own = new Set(facts.actions.map(({ metadata }) => metadata.name));
    return {
      data: { incident, actions: items.filter(({ metadata }) => own.has(metadata.name)) },
      print: (page) => {
        printIncident(page, facts, asked);
        if (missing !== '')
          page.beside(0, [], { warn: `Could not read the actions taken: ${missing}` });
      },
    };
  },
  complete: completeIncident,
};
