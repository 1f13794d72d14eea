// SPDX-License-Identifier: Apache-2.0
import type { DataRisk } from '../../../../theory/replication/probe.ts';
import type { Answers, Server } from './answers.ts';
import { rejectedCommands } from './at-stake.ts';
import { withoutFence } from './fence-setting.ts';

/** How many replicas a primary needs to accept writes, apart from a fence; `undefined`: some, but CONFIG is forbidden. */
export const replicasNeeded = ({ writeLimit, needsReplicas }: Server): number | undefined => {
  if (writeLimit === undefined) return needsReplicas ? undefined : 0;
  const { replicas, maxLagSeconds } = withoutFence(writeLimit);
  return maxLagSeconds > 0 ? replicas : 0;
};

const RISKS: readonly (DataRisk & { readonly applies: (server: Server) => boolean })[] = [
  {
    setting: 'appendonly',
    applies: (server) => !server.hasAppendLog && server.hasSnapshots === false,
    message:
      'Nothing is saved. A primary that restarts before it is replaced is empty, and empties its replicas too. Set `appendonly yes`.',
  },
  {
    setting: 'appendonly',
    applies: (server) => !server.hasAppendLog && server.hasSnapshots !== false,
    message:
      'A primary that crashes and restarts before it is replaced loses the writes since its last snapshot, on its replicas too. Set `appendonly yes`.',
  },
  {
    setting: 'dir',
    applies: (server) => server.hasVolume === false,
    message:
      'The data directory ends with its pod. A primary whose pod returns before it is replaced is empty, and empties its replicas too. Use a PersistentVolumeClaim.',
  },
  {
    setting: 'min-replicas-to-write',
    applies: (server) => replicasNeeded(server) === 0,
    message:
      'A partitioned primary keeps accepting writes, which are lost when it rejoins. Set `min-replicas-to-write 1` and a `min-replicas-max-lag` above 0, which limits the loss to that many seconds.',
  },
  {
    setting: 'replica-read-only',
    applies: (server) => server.isWritableReplica,
    message:
      'A replica accepts writes that no other member gets, and loses them at its next full synchronization. Set `replica-read-only yes`.',
  },
  {
    setting: 'CONFIG',
    applies: (server) => server.writeLimit === undefined,
    message:
      'CONFIG is renamed or forbidden, so a replaced primary cannot be fenced and its writes are lost. Allow `config|get`, `config|set` and `config|rewrite`.',
  },
];

/** Any member can become the primary, so the settings of all count. */
export const risksOf = (servers: readonly Server[]): readonly DataRisk[] =>
  RISKS.filter(({ applies }) => servers.some(applies))
    .filter(({ setting }, at, all) => all.findIndex((each) => each.setting === setting) === at)
    .map(({ setting, message }) => ({ setting, message }));

export const failoverRisksOf = (answers: Answers): readonly DataRisk[] => {
  const unknown = rejectedCommands(answers, 'unknown');
  const denied = rejectedCommands(answers, 'denied');
  return [
    unknown && {
      setting: 'rename-command',
      message: `A server has renamed or disabled ${unknown}. Failovers that use such a command fail, unless the Sentinels know its new name. Restore it, or set \`sentinel rename-command\`.`,
    },
    denied && {
      setting: 'user',
      message: `The Sentinels' user may not run ${denied}. Failovers that use such a command fail. Add it to that user's ACL on every server.`,
    },
  ].filter((risk) => risk !== '');
};
