// SPDX-License-Identifier: Apache-2.0

import { PARSERS } from '../../console/views/objects.ts';
import { factsOf } from '../../control/incidents/text/facts.ts';
import { EXIT, Failure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import type { Subcommand } from '../subcommand.ts';
import { printIncident } from './page.ts';
import { readIncident } from './read-incident.ts';

export const runExplain: Subcommand['run'] = async (asked) => {
  const { cluster, name, incident } = await readIncident(asked, 'explain');
  const { namespace } = cluster;
  const { items, missing } = await cluster.list({ type: KINDS.actions, namespace });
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
};
