// SPDX-License-Identifier: Apache-2.0

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { structuralSchema } from '../../src/api/crd-schema.ts';
import { BLOCK_REASONS } from '../../src/base/domain/actions/verdict.ts';
import { actions as registered } from '../../src/control/healing/actions/index.ts';
import type { Action } from '../../src/control/healing/execute/action.ts';
import { guardedActions, healingPolicySpecSchema } from '../../src/control/registered.ts';
import type { GuardedAction } from '../../src/control/safety/guard-table.ts';
import { type GuardId, guards } from '../../src/control/safety/guards/index.ts';
import type { Generator } from './generator.ts';
import { code, kebab, page, table } from './markdown.ts';
import { fieldRows } from './schema-rows.ts';

const FOLDER = join(import.meta.dirname, '../../src/control/safety/guards');

/** Fields of the policy that a guard reads, beside targets, triggers and actions. */
const FIELDS: Readonly<Record<GuardId, readonly string[]>> = {
  leader: [],
  notPaused: ['spec.suspend', 'spec.pauseRequests', 'spec.mode'],
  notRejected: [],
  protected: [],
  othersWishes: [],
  maintenanceWindow: ['spec.windows'],
  sameTarget: ['spec.targets', 'spec.triggers', 'spec.actions'],
  fresh: [],
  warmedUp: [],
  corroborated: [],
  notInhibited: [],
  confident: [],
  noStorm: ['spec.safety.storm.unhealthyAbove', 'spec.safety.storm.cooldown'],
  minHealthy: ['spec.safety.minHealthy'],
  breaker: [
    'spec.safety.breaker.failures',
    'spec.safety.breaker.window',
    'spec.safety.breaker.openFor',
  ],
  recurrence: ['spec.safety.recurrence.max', 'spec.safety.recurrence.window'],
  cooldown: ['spec.safety.cooldown.perTarget', 'spec.safety.cooldown.perAction'],
  budget: ['spec.safety.maxConcurrent', 'spec.safety.budgets'],
  ownership: [],
  conflict: ['spec.priority'],
  invariants: [],
  quorum: [],
  rehearsalAccepted: [],
};

const INTRO = `Every action passes [one pipeline](../architecture.md#the-pipeline), which evaluates these guards in this order.
The first that does not pass wins, and then nothing is sent. A fact that could not be read does not pass; its reason is
\`FactMissing\`. The guards are evaluated again, on live reads, between recording a change and sending it.

A refusal is reported in the Incident or HealingAction, the ReplicaHold (\`autoscale\`) or the QuorumGroup (actions on
etcd). Undoing a change of Homeostat's own, such as removing a replica floor or returning a member to its Service, passes
no guard, so a pause never leaves it in place. The same holds for finishing a restart or rollback that has begun.
A [pull request](../howto/gitops.md#open-a-pull-request) passes only the guards, before each write to the Git host.`;

const MATRIX = `✓: the guard applies as described below. **own**: it applies with a rule that is specific to the action.
**exempt**: it does not apply. The links lead to the rule or the reason.`;

const cellOf = ({ id: action, guards: answers }: GuardedAction, id: GuardId): string => {
  const answer = answers[id];
  if (answer === 'applies') return '✓';
  return `[${'exempt' in answer ? 'exempt' : 'own'}](#${action.toLowerCase()})`;
};

const sectionOf = ({ id: action, title, guards: answers }: GuardedAction): string => {
  const rows = guards.flatMap(({ id }) => {
    const answer = answers[id];
    if (answer === 'applies') return [];
    return [[code(id), 'exempt' in answer ? `Exempt ${answer.exempt}.` : answer.applies]];
  });
  const body = rows.length === 0 ? 'Every guard applies.' : table(['Guard', 'Rule'], rows);
  return [`### ${action}`, title, body].join('\n\n');
};

const actions: readonly Action[] = registered;

/** The reasons that the source of a guard names: what it can refuse with. */
const reasonsOf = (id: GuardId): readonly string[] => {
  const source = readFileSync(join(FOLDER, `${kebab(id)}.ts`), 'utf8');
  const own = id === 'ownership' ? actions.flatMap(({ preconditions }) => preconditions) : [];
  return BLOCK_REASONS.filter(
    (reason) => source.includes(`'${reason}'`) || own.some((each) => each.reason === reason),
  );
};

const checkedFields = (): ReadonlyMap<string, readonly string[]> => {
  const known = new Set(
    fieldRows(structuralSchema(healingPolicySpecSchema, 'spec'), 'spec').map(({ path }) => path),
  );
  for (const field of Object.values(FIELDS).flat()) {
    if (!known.has(field)) throw new Error(`no field ${field}: correct FIELDS of the guards page`);
  }
  return new Map(Object.entries(FIELDS));
};

/** Generates the page of guards. */
export const referenceGuards: Generator = {
  id: 'reference-guards',
  folder: 'docs/reference',
  suffix: 'guards.md',
  files: () => {
    const fields = checkedFields();
    const rows = guards.map(({ id, title }, index) => [
      String(index + 1),
      `[${id}](../../src/control/safety/guards/${kebab(id)}.ts)`,
      title,
      (fields.get(id) ?? []).map(code).join(', '),
      reasonsOf(id).map(code).join(', '),
    ]);
    const parts = [
      INTRO,
      '## Safety matrix',
      MATRIX,
      table(
        ['Guard', ...guardedActions.map(({ id }) => id)],
        guards.map(({ id }) => [code(id), ...guardedActions.map((each) => cellOf(each, id))]),
      ),
      '## What each guard checks',
      table(['', 'Guard', 'Check', 'Policy fields', 'Reasons'], rows),
      '## Own rules and exemptions',
      ...guardedActions.map(sectionOf),
    ];
    return new Map([['guards.md', page('src/control/safety/guards', 'Guards', parts)]]);
  },
};
