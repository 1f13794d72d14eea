// SPDX-License-Identifier: Apache-2.0

import { isUndo } from '../../src/base/domain/actions/action-traits.ts';
import { actions } from '../../src/control/healing/actions/index.ts';
import type { Action } from '../../src/control/healing/execute/action.ts';
import { guardedActions } from '../../src/control/registered.ts';
import type { Generator } from './generator.ts';
import { code, kebab, page, table } from './markdown.ts';

/** The folder of an action, below `src`. */
export const folderOf = (id: string): string =>
  `control/healing/actions/${isUndo(id) ? 'undo/' : ''}${kebab(id)}`;

const INTRO = `An action is what a policy may do, named in \`spec.actions[]\`. The [guards](guards.md) decide whether it is
taken. The chart's roles grant the permissions below.`;

/** Where the actions without a HealingAction are recorded. */
const recordOf = (id: string): string =>
  ({ autoscale: 'ReplicaHold', pullRequest: 'Incident' })[id] ?? 'QuorumGroup';

const overview = (): string =>
  table(
    ['Action', 'What it does', 'Recorded in'],
    guardedActions.map(({ id, title }) => [
      code(id),
      title,
      actions.some((each) => each.id === id) ? 'HealingAction' : recordOf(id),
    ]),
  );

const section = (action: Action): string =>
  [
    `## ${action.id}`,
    action.title,
    `Proposed for: ${action.fits}`,
    `Undo: ${'reason' in action.undo ? `none. ${action.undo.reason}` : 'yes, when a later request fails for good or the effect does not settle.'}`,
    'Its preconditions, which the guard `ownership` checks:',
    table(
      ['Check', 'Reason'],
      action.preconditions.map(({ title, reason }) => [title, code(reason)]),
    ),
    'Permissions that it needs on the target:',
    table(
      ['API group', 'Resources', 'Verbs'],
      [...action.rbac, ...(action.rbacOnRequest ?? [])].map((rule) => [
        rule.apiGroups.map((group) => code(group === '' ? 'core' : group)).join(', '),
        rule.resources.map(code).join(', '),
        rule.verbs.map(code).join(', '),
      ]),
    ),
    `File: [src/${folderOf(action.id)}/action.ts](../../src/${folderOf(action.id)}/action.ts).`,
  ].join('\n\n');

/** Generates the page of actions. */
export const referenceActions: Generator = {
  id: 'reference-actions',
  folder: 'docs/reference',
  suffix: 'actions.md',
  files: () => {
    const parts = [INTRO, overview(), ...(actions as readonly Action[]).map(section)];
    return new Map([['actions.md', page('src/control/healing/actions', 'Actions', parts)]]);
  },
};
