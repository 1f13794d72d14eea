// SPDX-License-Identifier: Apache-2.0
import type { IncidentStatus } from '../../api/incident.ts';

/** Says what does not serve, if an Incident about etcd has no partition to show for it. */
export const notServingIn = ({
  quorum,
}: Partial<IncidentStatus>): 'member' | 'group' | undefined => {
  const { verdict, members = [], leader = '' } = quorum ?? {};
  const failing = members.filter(
    ({ state, replication }) => state !== 'Serving' && replication === undefined,
  );
  if (verdict === 'Unknown' && failing.length > 0)
    return failing.length < members.length ? 'member' : 'group';
  const isConnected = failing.some(({ reaches }) => reaches.includes(leader));
  return isConnected && (verdict === 'Isolated' || verdict === 'Crashed') ? 'member' : undefined;
};
