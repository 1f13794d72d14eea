// SPDX-License-Identifier: Apache-2.0
import { OPEN_PHASES, PHASES } from '../../src/api/healing-action.ts';
import { GUARD_REASONS, RESULT_REASONS } from '../../src/base/domain/reasons/actions.ts';
import {
  QUORUM_REASONS,
  QUORUM_VERDICTS,
  SCALING_REASONS,
} from '../../src/base/domain/reasons/controllers.ts';
import { EVENT_REASONS } from '../../src/base/domain/reasons/events.ts';
import { RELEASE_REASONS } from '../../src/base/domain/reasons/releases.ts';
import {
  ACTION_PHASES,
  CONDITION_REASONS,
  INCIDENT_REASONS,
  INCIDENT_STATE_MEANINGS,
  RESUME_REASONS,
} from '../../src/base/domain/reasons/status.ts';
import type { Generator } from './generator.ts';
import { code, page, table } from './markdown.ts';

type Descriptions = Readonly<Record<string, string>>;

const rowsOf = (descriptions: Descriptions, prefix = ''): readonly (readonly string[])[] =>
  Object.entries(descriptions).map(([name, text]) => [code(`${prefix}${name}`), text]);

const reasons = (descriptions: Descriptions): string =>
  table(['Reason', 'Meaning'], rowsOf(descriptions));

const phases = (): string => {
  const open = new Set<string>(OPEN_PHASES);
  return table(
    ['Phase', 'Final', 'Meaning'],
    PHASES.map((phase) => [code(phase), open.has(phase) ? 'no' : 'yes', ACTION_PHASES[phase]]),
  );
};

/** Generates the page of phases, states, reasons and Events. */
export const referenceEvents: Generator = {
  id: 'reference-events',
  folder: 'docs/reference',
  suffix: 'events-and-reasons.md',
  files: () => {
    const parts = [
      'Every reason that Homeostat writes into a status, a condition or an Event. Reasons are stable, so scripts and alerts can match them. Messages are for people, and change between releases.',
      '## Phases of a HealingAction',
      phases(),
      '## Reasons of a HealingAction that ended',
      reasons(RESULT_REASONS),
      '## Reasons why a suspension of Argo CD or Flux ended',
      'In `status.suspension.reason` of a HealingAction.',
      reasons(RESUME_REASONS),
      '## Reasons of a refusal',
      'These appear in an open Incident, in an Event on the pod, and in a HealingAction, ReplicaHold or QuorumGroup that is Blocked. The [guards](guards.md) page says which guard gives which.',
      reasons(GUARD_REASONS),
      '## Reasons of a ReplicaHold',
      'Besides the reasons of a refusal, `NotApproved` and `Refused`:',
      reasons(SCALING_REASONS),
      '## Reasons of a QuorumGroup',
      'In `status.reason` and `status.repair.reason`, besides the reasons of a refusal, `NotApproved` and `Refused`:',
      reasons(QUORUM_REASONS),
      '## Verdicts of a QuorumGroup',
      table(['Verdict', 'Meaning'], rowsOf(QUORUM_VERDICTS)),
      '## Reasons of a ReleaseVerdict',
      reasons(RELEASE_REASONS),
      '## States of an Incident',
      table(['State', 'Meaning'], rowsOf(INCIDENT_STATE_MEANINGS)),
      'The reason of an Incident is a phase, reason or verdict from above, or one of these:',
      reasons(INCIDENT_REASONS),
      '## Reasons of conditions',
      'A condition repeats a phase, reason or verdict from above where one applies. Otherwise it has one of these.',
      ...Object.entries(CONDITION_REASONS).flatMap(([kind, own]) => [`### ${kind}`, reasons(own)]),
      '## Events',
      'All Events are `events.k8s.io/v1`, and repeats become a series. Events about a HealingAction or a refusal are on the pod. Events about an Incident are on the Incident if a container or a symptom opened it, and otherwise on the workload.',
      table(
        ['Event reason', 'When'],
        [
          ...rowsOf(ACTION_PHASES, 'Healing'),
          ...rowsOf(INCIDENT_STATE_MEANINGS, 'Incident'),
          ...rowsOf(EVENT_REASONS),
          ['any reason of a refusal', 'A guard refused an action, for a new reason.'],
        ],
      ),
    ];
    const text = page('src/base/domain/reasons/', 'Events and reasons', parts);
    return new Map([['events-and-reasons.md', text]]);
  },
};
