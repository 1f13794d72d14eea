// SPDX-License-Identifier: Apache-2.0
// A healthy group in the form in which Patroni 4.1.5 answers, for tests to change.
import { known } from '../../../../../../src/base/domain/actions/fact.ts';
import type {
  MemberAnswers,
  PatroniAnswers,
} from '../../../../../../src/control/quorum/adapters/patroni/answers.ts';
import type { ReplicatedGroup } from '../../../../../../src/control/quorum/adapters/replication.ts';

const NAMES = ['pg-0', 'pg-1', 'pg-2'] as const;
const CLOCK_S = 1_000_000;

export const sender = (name: string, sync_state = 'async') => ({
  application_name: name,
  state: 'streaming',
  sync_state,
});

export const PRIMARY = {
  role: 'primary',
  xlog: { location: 900 },
  replication_state: undefined,
  replication: [sender('pg-1'), sender('pg-2')],
};

export const bodyOf = (name: string, change: object = {}) => ({
  state: 'running',
  postmaster_start_time: '2026-01-01 00:00:00.000000+00:00',
  role: 'replica',
  xlog: { received_location: 900, replayed_location: 800, paused: false },
  timeline: 2,
  replication_state: 'streaming',
  dcs_last_seen: CLOCK_S - 5,
  database_system_identifier: '7589000000000000001',
  patroni: { version: '4.1.5', scope: 'pg', name },
  ...(name === 'pg-0' && PRIMARY),
  ...change,
});

export const STORELESS = { dcs_last_seen: CLOCK_S - 60, cluster_unlocked: true };
export const SILENT: MemberAnswers = { status: { kind: 'silent', reason: 'no answer in time' } };
export const LEASE = { holder: 'pg-0', isExpired: false, hasSwitchover: false };

/** @param changes for each member in turn: changes of its body, or all that it answers */
export const answersOf = (
  changes: readonly (object | MemberAnswers)[] = [],
  rest: Partial<PatroniAnswers> = {},
): PatroniAnswers => ({
  members: Object.fromEntries(
    NAMES.map((name, index) => {
      const change = changes[index] ?? {};
      const value = { body: bodyOf(name, change), clockMs: CLOCK_S * 1000 };
      return [
        name,
        'status' in change ? (change as MemberAnswers) : { status: { kind: 'ok', value } },
      ];
    }),
  ),
  lease: LEASE,
  views: Object.fromEntries(NAMES.map((name) => [name, { leader: 'pg-0', hasSwitchover: false }])),
  config: {},
  ...rest,
});

export const templateOf = (
  env: Record<string, string>,
  container: object = {},
  spec: object = {},
) => ({
  spec: {
    containers: [
      { name: 'exporter', ports: [{ name: 'api', containerPort: 9187 }] },
      {
        name: 'postgres',
        env: Object.entries(env).map(([name, value]) => ({ name, value })),
        ...container,
      },
    ],
    ...spec,
  },
});

/** @param labeled the pods that have the primary's label */
export const groupOf = (
  change: Partial<ReplicatedGroup> = {},
  labeled = ['pg-0'],
): ReplicatedGroup => ({
  namespace: 'db',
  name: 'pg',
  target: { system: 'patroni' },
  template: templateOf({ PATRONI_SCOPE: 'pg' }),
  pods: NAMES.map((name) => ({
    name,
    host: null,
    serverName: '',
    labels: { role: labeled.includes(name) ? 'primary' : 'replica' },
    containers: [],
  })),
  nowMs: 0,
  read: async () => known(null, 0, ''),
  ...change,
});
