// SPDX-License-Identifier: Apache-2.0
/** Reads the Incident that the arguments of a subcommand name. */
import { at } from '../../kubernetes/objects/raw-json.ts';
import { expectNamespace } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import type { Asked } from '../subcommand.ts';

const INCIDENT = /^(?:inc|incidents?)(?:\.homeostat\.dev)?\//i;

/** @throws Failure if there is no such Incident, or its status cannot be read */
export const readIncident = async (asked: Asked, subcommand: string) => {
  const { program } = asked;
  const name = asked.args.filter(Boolean).join('/').replace(INCIDENT, '');
  if (name === '' || name.includes('/'))
    throw new Failure(
      EXIT.usage,
      `${subcommand} takes incident/NAME; for a workload, use \`${program} why\``,
    );
  const { incidentStatusSchema } = await import('../../api/incident.ts');
  const cluster = await asked.cluster();
  const { namespace } = cluster;
  const incident = await cluster.get(KINDS.incidents, { namespace, name });
  if (incident === null) {
    await expectNamespace(cluster);
    throw new Failure(
      EXIT.finding,
      `incident ${name} not found in ${namespace}: \`kubectl get incidents -A\` lists them`,
    );
  }
  const status = incidentStatusSchema.safeParse(at(incident, 'status')).data;
  if (status === undefined)
    throw new Failure(
      EXIT.finding,
      `incident ${name} has no status yet, or one written by a newer version: try again, then run \`${program} doctor\``,
    );
  return { cluster, name, incident, status };
};

/** Lists the Incidents of the namespace, for the shell's completion. */
export const completeIncident = async (asked: Asked): Promise<readonly string[]> => {
  const cluster = await asked.cluster();
  const { items } = await cluster.list({ type: KINDS.incidents, namespace: cluster.namespace });
  return items.map(({ metadata }) => `incident/${metadata.name}`);
};
