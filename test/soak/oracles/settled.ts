// SPDX-License-Identifier: Apache-2.0
import { OPEN_PHASES } from '../../../src/api/healing-action.ts';
import { RELEASED } from '../../../src/base/domain/cluster/marks.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { QUIET_S } from '../draw.ts';
import type { Oracle } from './oracle.ts';

const ours = (resource: string) => ({ group: 'homeostat.dev', resource });

/** Half an hour after the last event nothing is open, and no pod is detached. */
export const settled: Oracle = {
  name: 'Settled',
  share: 1,
  check: ({ episode, schedule, world }) => {
    if (schedule.some(({ untilS }) => untilS + QUIET_S > episode.seconds)) return [];
    const { server } = world.cluster;
    const left = [
      ...server.peek(ours('incidents')).filter(({ status }) => status?.state !== 'Resolved'),
      ...server
        .peek(ours('healingactions'))
        // The kubelet may grant a deferred resize for as long as its pod runs.
        .filter(
          ({ status }) => OPEN_PHASES.includes(status?.phase) && status.reason !== 'Deferred',
        ),
      ...server.peek(PODS).filter(({ metadata }) => metadata.annotations?.[RELEASED] !== undefined),
    ].map(({ kind, metadata }) => `${kind} ${metadata.name}`);
    const message = `still open or detached at the end: ${left.join(', ')}`;
    return [{ about: 'episode', result: left.length === 0 ? 'passed' : 'failed', message }];
  },
};
