// SPDX-License-Identifier: Apache-2.0
// The compiler keeps undocumented reasons out wherever a reason is typed. These tests keep the types narrow.
import { readFileSync } from 'node:fs';
import { expect, expectTypeOf, it } from 'vitest';
import type { Refusal } from '../../../../src/api/container-decision.ts';
import { type HealingActionStatus, PHASES } from '../../../../src/api/healing-action.ts';
import { INCIDENT_STATES, type IncidentStatus } from '../../../../src/api/incident.ts';
import {
  type QuorumGroupStatus,
  quorumGroupStatusSchema,
} from '../../../../src/api/quorum-group.ts';
import type { Repair } from '../../../../src/api/repair.ts';
import type { ReplicaHoldStatus } from '../../../../src/api/replica-hold.ts';
import type { Condition } from '../../../../src/api/scalars.ts';
import type { EventSink } from '../../../../src/base/domain/cluster/cluster.ts';
import { GUARD_REASONS, RESULT_REASONS } from '../../../../src/base/domain/reasons/actions.ts';
import {
  QUORUM_REASONS,
  QUORUM_VERDICTS,
  SCALING_REASONS,
} from '../../../../src/base/domain/reasons/controllers.ts';
import { EVENT_REASONS, type EventReason } from '../../../../src/base/domain/reasons/events.ts';
import {
  ACTION_PHASES,
  CONDITION_REASONS,
  type ConditionReason,
  INCIDENT_REASONS,
  INCIDENT_STATE_MEANINGS,
} from '../../../../src/base/domain/reasons/status.ts';

it('lets no status, condition, refusal or Event have an undocumented reason (checked by tsc)', () => {
  type Stored =
    | HealingActionStatus
    | IncidentStatus
    | QuorumGroupStatus
    | Repair
    | ReplicaHoldStatus
    | Condition
    | Refusal;
  expectTypeOf<NonNullable<Stored['reason']>>().toExtend<ConditionReason>();
  expectTypeOf<Parameters<EventSink['emit']>[0]['reason']>().toEqualTypeOf<EventReason>();
  expectTypeOf<'Undocumented'>().not.toExtend<ConditionReason | EventReason>();
});

it('publishes every reason with its description', () => {
  const page = readFileSync(
    new URL('../../../../docs/reference/events-and-reasons.md', import.meta.url),
    'utf8',
  );
  const tables = [
    GUARD_REASONS,
    RESULT_REASONS,
    SCALING_REASONS,
    QUORUM_REASONS,
    QUORUM_VERDICTS,
    INCIDENT_REASONS,
    INCIDENT_STATE_MEANINGS,
    EVENT_REASONS,
    ...Object.values(CONDITION_REASONS),
  ];
  for (const [reason, text] of tables.flatMap((each) => Object.entries(each))) {
    expect(reason).toMatch(/^[A-Z][A-Za-z]{1,62}$/);
    expect(page).toContain(`| \`${reason}\` | ${text} |`);
  }
  expect([Object.keys(ACTION_PHASES), Object.keys(INCIDENT_STATE_MEANINGS)]).toEqual([
    PHASES,
    INCIDENT_STATES,
  ]);
});

it('reads a reason that another version wrote', () => {
  expect(quorumGroupStatusSchema.shape.reason.parse('FromTheFuture')).toBe('FromTheFuture');
});
