// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

/** Shows a QuorumGroup. */
export const quorum: Subcommand = {
  name: 'quorum',
  args: '<statefulset>',
  summary: 'Show which members of a database can reach each other',
  examples: [['Locate a network partition', 'quorum etcd -n db']],
  more: 'Each row is what one member reports of its peers; ? means no current report. For Patroni and Sentinel it also shows roles, positions in bytes, lag, and the commands that are left to you. The exit code is 0 only for Healthy.',
  run: async (asked) => (await import('../quorum/run.ts')).runQuorum(asked),
  complete: async (asked) => {
    const [cluster, { KINDS }] = [await asked.cluster(), await import('../kinds.ts')];
    const { items } = await cluster.list({ type: KINDS.groups, namespace: cluster.namespace });
    return items.map(({ metadata }) => metadata.name);
  },
};
