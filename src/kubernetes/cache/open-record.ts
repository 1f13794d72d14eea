// SPDX-License-Identifier: Apache-2.0
import { API_VERSION } from '../../api/scalars.ts';
import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { QUORUM_GROUPS, REPLICA_HOLDS } from './cluster-state.ts';
import type { ControllerPorts } from './ports.ts';

/** Reads a record that lasts as long as its workload is selected, or creates it. */
export const openRecord = async (
  { cluster, clock }: Pick<ControllerPorts, 'cluster' | 'clock'>,
  { kind, group, version, resource }: typeof REPLICA_HOLDS | typeof QUORUM_GROUPS,
  metadata: { readonly namespace: string; readonly name: string },
  spec: object,
): Promise<Fact<unknown>> => {
  const place = { group, version, resource, namespace: metadata.namespace };
  const read = await cluster.send({ verb: 'get', ...place, name: metadata.name });
  const isNew = read.kind === 'refused' && read.status === 404;
  const body = { apiVersion: API_VERSION, kind, metadata, spec };
  const reply = isNew ? await cluster.send({ verb: 'create', ...place, body }) : read;
  if (reply.kind === 'ok') return known(reply.body, clock.wallMs(), metadata.name);
  return unknown(`its ${kind} cannot be created: ${reply.message}`);
};
